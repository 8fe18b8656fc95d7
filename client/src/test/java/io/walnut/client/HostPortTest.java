package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HostPortTest {
    @ParameterizedTest
    @CsvSource({
        "localhost:7420, localhost:7420",
        "' 192.0.2.1:7420 ', 192.0.2.1:7420",
        "Node-1.Example.COM.:1, Node-1.Example.COM.:1",
        "4bf1ab:65535, 4bf1ab:65535",
        "[::1]:7420, [::1]:7420",
        "[2001:DB8::1]:7420, [2001:DB8::1]:7420",
        "[fe80::1%eth0]:7420, [fe80::1%eth0]:7420",
        "[fe80::1%2]:7420, [fe80::1%2]:7420",
        "[::ffff:192.0.2.1]:7420, [::ffff:192.0.2.1]:7420",
        "münchen.example:7420, xn--mnchen-3ya.example:7420",
        "例え.テスト:7420, xn--r8jz45g.xn--zckzah:7420",
    })
    void everyLegalFormIsRead(String text, String read) {
        assertThat(HostPort.parse(text)).hasToString(read);
        assertThat(HostPort.parse(text, 1)).hasToString(read);
    }

    @ParameterizedTest
    @CsvSource({
        "localhost, localhost:7420",
        "' a. ', a.:7420",
        "192.0.2.1, 192.0.2.1:7420",
        "[::1], [::1]:7420",
        "::1, [::1]:7420",
        "fe80::1%eth0, [fe80::1%eth0]:7420",
        "2001:DB8:0:0:0:0:0:1, [2001:DB8:0:0:0:0:0:1]:7420",
    })
    void aMissingPortIsTheDefaultWhereThereIsOne(String text, String read) {
        assertThat(HostPort.parse(text, 7420)).hasToString(read);
        assertThatThrownBy(() -> HostPort.parse(text)).hasMessageStartingWith("expected host:port");
    }

    /** Either of two addresses can be meant, and the wrong one might even answer. */
    @ParameterizedTest
    @ValueSource(strings = {"::1:7420", "2001:db8::1:2"})
    void anIpv6AddressThatMayEndWithAPortNeedsBrackets(String text) {
        assertThatThrownBy(() -> HostPort.parse(text, 7420)).hasMessageContaining("in brackets: [address]:port");
    }

    @ParameterizedTest
    @CsvSource({
        "http://localhost:7420, without 'http://'",
        "https://[::1]:7420, without 'https://'",
        "localhost:7420/metrics, without '/metrics'",
        "'', expected host:port",
        ":7420, expected host:port",
        "a:, a port from 1 to 65535",
        "a:0, a port from 1 to 65535",
        "a:65536, a port from 1 to 65535",
        "a:٧٤٢٠, a port from 1 to 65535",
        "a:x, a port from 1 to 65535",
        "::1, in brackets",
        "fe80::1:7420, in brackets",
        "[::1]7420, expected host:port",
        "[::1:7420, expected host:port",
        "[::g]:7420, '[::g]' is not an IPv6 address",
        "[[::1]]:7420, expected host:port",
        "[192.0.2.1]:7420, is not an IPv6 address",
        "[fe80::1%]:7420, has a zone that cannot be used",
        "[fe80::1%a b]:7420, has a zone that cannot be used",
        "300.0.2.1:7420, '300.0.2.1' is not an IPv4 address",
        "192.0.2:7420, '192.0.2' is not an IPv4 address",
        "my_host:7420, no underscores",
        "my host:7420, 'my host' is not a host name",
        "a..b:7420, 'a..b' is not a host name",
        "a.1b:7420, last part begins with a letter",
    })
    void theMessageForTheRestNamesTheMistake(String text, String message) {
        assertThatThrownBy(() -> HostPort.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(message);
    }

    /** What is read can be connected to: the transport has a stricter syntax of its own. */
    @ParameterizedTest
    @ValueSource(strings = {"localhost:1", "[fe80::1%eth0]:1", "[::1%lo]:1", "xn--mnchen-3ya.example.:1", "4bf1:1"})
    void theTransportTakesWhatIsRead(String endpoint) {
        Dialer.PLAINTEXT.open(endpoint).shutdownNow();
    }

    @Test
    void endpointsThatDifferInCaseAloneAreOne() {
        assertThat(Endpoints.parse("N1.Example:7420,n1.example, [FE80::1%Eth0]:1"))
                .containsExactly("n1.example:7420", "[FE80::1%Eth0]:1");
        assertThatThrownBy(() -> Walnut.connect("a:1, http://localhost:7420"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("endpoint 'http://localhost:7420': expected host:port, without 'http://'");
    }
}
