package io.walnut.node.http.api;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Principal;
import io.walnut.node.web.Origins;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The checks and limits that all routes share. */
class ApiTest {
    private static final Duration LONG = Duration.ofSeconds(60);
    private static final Route ECHO = new Route(
            "echo",
            Rule.STATUS,
            List.of("text"),
            (call, answer) -> answer.put("text", call.query().text("text")));

    private record Get(String target, Map<String, String> headers, CompletableFuture<?> closed) implements Request {
        Get(String route) {
            this(Api.ROOT + route, Map.of(), CompletableFuture.completedFuture(true));
        }

        @Override
        public String method() {
            return "GET";
        }

        @Override
        public @Nullable String header(String name) {
            return headers.get(name);
        }

        @Override
        public Caller caller() throws AccessRefusedException {
            return AccessControl.plaintext("n1").identify(Principal.ANYONE, null);
        }

        @Override
        public String address() {
            return "127.0.0.1";
        }

        @Override
        public String refused(String call, AccessRefusedException reason) {
            throw new AssertionError(reason);
        }
    }

    private static Api api(Duration timeout, Route... routes) {
        return new Api(List.of(routes), new Origins(false, "walnut.example"::equals), true, timeout);
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            Host,           127.0.0.1:7422,              200
            Host,           '[::1]:7422',                200
            Host,           LocalHost,                   200
            Host,           Walnut.Example:80,           200
            Host,           other.example:7422,          403
            Host,           127.0.0.1.other.example,     403
            Host,           localhost.other.example,     403
            Host,           walnut.example.other.example, 403
            Host,           localhost:80@other.example,  403
            Host,           '',                          403
            Sec-Fetch-Site, same-origin,                 200
            Sec-Fetch-Site, none,                        200
            Sec-Fetch-Site, same-site,                   403
            Sec-Fetch-Site, cross-site,                  403
            """)
    void pagesOfOtherSitesAreRefused(String header, String value, int status) {
        var request = new Get(Api.ROOT + "echo", Map.of(header, value), new CompletableFuture<>());

        assertThat(api(LONG, ECHO).answer(request).status()).isEqualTo(status);
    }

    @Test
    void aRouteThatHangsIsAnsweredInTimeAndTakesOnlyItsOwnSlots() {
        CountDownLatch disk = new CountDownLatch(1);
        Api api = api(Duration.ofMillis(100), ECHO, new Route("slow", Rule.STATUS, List.of(), (_, _) -> disk.await()));
        try {
            for (int i = 0; i < Api.MOST_AT_ONCE; i++) {
                assertThat(api.answer(new Get("slow")).json()).contains("unavailable");
            }
            assertThat(api.answer(new Get("slow")).json()).contains("overloaded");
            assertThat(api.answer(new Get("echo")).json()).doesNotContain("overloaded");
        } finally {
            disk.countDown();
        }
        await("the slots are free again", () -> api.answer(new Get("slow")).status() == 200);
    }

    @Test
    void responsesThatAreNotReadKeepTheirSlots() {
        Api api = api(Duration.ofMillis(100), ECHO);
        List<CompletableFuture<Boolean>> connections = new ArrayList<>();
        for (int i = 0; i < Api.MOST_AT_ONCE; i++) {
            connections.add(new CompletableFuture<>());
            var _ = api.answer(new Get(Api.ROOT + "echo", Map.of(), connections.getLast()));
        }
        assertThat(api.answer(new Get("echo")).json()).contains("overloaded");

        connections.getFirst().complete(true);

        await("the slot is free again", () -> api.answer(new Get("echo")).status() == 200);
    }

    @Test
    void aFailureOfARouteRevealsNothing() {
        Api api = api(LONG, new Route("broken", Rule.STATUS, List.of(), (_, _) -> {
            throw new IllegalStateException("planted by the test");
        }));

        Api.Response response = api.answer(new Get("broken"));

        assertThat(response.status()).isEqualTo(500);
        assertThat(response.json()).doesNotContain("planted");
    }

    @Test
    void anyTextSurvivesAQueryAndAnyQueryIsAnsweredOrRefused() throws ApiException {
        long seed = Long.getLong("seed", System.nanoTime());
        Random random = new Random(seed);
        List<String> parts = List.of("text", "=", "&", "%", "%2", "%41", "%ff", "+", "?", "\0", "é", "😀", "\"", "<");
        Api api = api(LONG, ECHO);
        for (int i = 0; i < 2_000; i++) {
            String text = random.ints(random.nextInt(8), 0, parts.size())
                    .mapToObj(parts::get)
                    .collect(Collectors.joining());
            assertThat(Query.parse("text=" + URLEncoder.encode(text, UTF_8), List.of("text"))
                            .text("text"))
                    .as("-Dseed=" + seed)
                    .isEqualTo(text);
            assertThat(api.answer(new Get("echo?" + text)).status())
                    .as("-Dseed=" + seed)
                    .isIn(200, 400);
        }
    }
}
