package io.walnut.node.raft.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class LeaderContactTest {
    private long now;
    private final LeaderContact contact = new LeaderContact(Duration.ofMillis(500), 0);

    private void poll(int millis, boolean hasLeader, long applied, long committed) {
        now += Duration.ofMillis(millis).toNanos();
        contact.poll(now, hasLeader, applied, committed);
    }

    @Test
    void anElectionDoesNotCountAsLostContact() {
        poll(100, true, 10, 10);
        poll(2_400, false, 10, 10);
        assertThat(contact.lost()).isEmpty();

        poll(200, false, 10, 10);
        assertThat(contact.lost()).hasValue("has lost its leader");

        poll(100, true, 10, 10);
        assertThat(contact.lost()).isEmpty();
    }

    @Test
    void heartbeatsWithoutEntriesDoNotCountAsContact() {
        poll(100, true, 10, 10);
        for (int i = 0; i < 25; i++) {
            poll(100, true, 10, 11 + i);
            assertThat(contact.lost()).isEmpty();
        }
        poll(1_000, true, 10, 40);

        assertThat(contact.lost())
                .hasValueSatisfying(
                        why -> assertThat(why).contains("has not applied what was committed", "30 entries"));
    }

    @Test
    void aMemberThatIsAlwaysAFewEntriesBehindUnderLoadFollows() {
        for (int i = 0; i < 1_000; i++) {
            poll(100, true, 100L * i, 100L * i + 500);
            assertThat(contact.lost()).isEmpty();
        }
    }
}
