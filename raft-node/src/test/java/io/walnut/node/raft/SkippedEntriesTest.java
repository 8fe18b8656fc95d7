package io.walnut.node.raft;

import static io.walnut.testing.Await.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.config.SkipRequest;
import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.state.ApplyFailedException;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.server.impl.ElectionPause;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A command throws after it has changed the state, and the operator sets {@code raft.skip-entry}. */
@Tag("full")
class SkippedEntriesTest {
    private static final String BAD = "bad";
    private static final Optional<SkipRequest> NO_KEY = Optional.empty();

    @TempDir
    Path directory;

    private LoopbackCluster cluster;
    private int version = StateVersion.latest();
    private String leader = "";
    private String follower = "";
    private String third = "";

    @BeforeEach
    void startCluster() throws IOException {
        cluster = LoopbackCluster.started(directory, 3);
        cluster.submit("first");
        cluster.awaitEqual();
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
    }

    /** Restarts all members, of which those named have the bug, and has them acknowledge one more command. */
    private void plantBugIn(String... ids) throws IOException {
        for (String id : cluster.ids()) {
            cluster.stop(id);
        }
        for (String id : cluster.ids()) {
            start(id, List.of(ids).contains(id), NO_KEY);
        }
        ElectionPause.standNow(cluster.node("n1").division(), Duration.ZERO);
        cluster.submit("second");
        cluster.awaitEqual();
        leader = cluster.awaitLeader();
        follower = cluster.aFollower();
        third = cluster.ids().stream()
                .filter(id -> !id.equals(leader) && !id.equals(follower))
                .findFirst()
                .orElseThrow();
    }

    private void start(String id, boolean hasBug, Optional<SkipRequest> skip) throws IOException {
        var state = new RecordingState(hasBug ? BAD : "");
        state.setVersion(version);
        cluster.failures().remove(id);
        cluster.start(id, state, skip);
    }

    /** Submits the bad command with others behind it, and returns the entry that the leader's failure names. */
    private long failTheLeader() {
        RaftWrites writes = cluster.node(leader).writes();
        for (String text : List.of(BAD, "behind", BAD)) {
            var _ = writes.stage(List.of(UTF_8.encode(text)), null);
        }
        writes.sync();
        return failedEntry(leader);
    }

    private long failedEntry(String id) {
        Throwable failure = awaitFailure(id);
        assertThat(failure).isInstanceOf(ApplyFailedException.class).hasMessageContaining("runbooks.md");
        Matcher entry = Pattern.compile("entry (\\d+)").matcher(String.valueOf(failure.getMessage()));
        assertThat(entry.find()).isTrue();
        return Long.parseLong(entry.group(1));
    }

    private Throwable awaitFailure(String id) {
        await(id + " has failed", () -> cluster.failures().containsKey(id));
        return Objects.requireNonNull(cluster.failures().get(id));
    }

    private void restart(Optional<SkipRequest> skip, String... ids) throws IOException {
        for (String id : ids) {
            cluster.stop(id);
        }
        for (String id : ids) {
            start(id, true, skip);
        }
    }

    private void assertAllHave(String... texts) {
        cluster.awaitEqual();
        assertThat(cluster.state(cluster.awaitLeader()).texts()).containsExactly(texts);
        assertThat(cluster.failures()).isEmpty();
    }

    private static Optional<SkipRequest> key(long entry) {
        return Optional.of(new SkipRequest(entry, false));
    }

    private void assertTheLeaderWaits(String reason, String... ids) {
        await(
                "the leader waits because " + reason,
                () -> Stream.of(ids).anyMatch(id -> troubles(id).contains(reason)));
        for (String id : ids) {
            assertThat(cluster.node(id).isReadyLeader()).isFalse();
            assertThat(cluster.node(id).membership().skipped().ranges()).isEmpty();
        }
    }

    private String troubles(String id) {
        return cluster.node(id).status().troubles().toString();
    }

    @Test
    void allMembersSkipAlikeThoughOneWasDownAndNoneNeedsTheKeyAfterwards() throws IOException {
        plantBugIn("n1", "n2", "n3");
        cluster.stop(third);
        cluster.submit("third");
        Optional<SkipRequest> entry = key(failTheLeader());

        restart(entry, leader, follower);
        cluster.submit("after");
        start(third, true, entry);
        assertAllHave("first", "second", "third", "after");

        for (String id : cluster.ids()) {
            cluster.stop(id);
            start(id, false, NO_KEY);
        }
        cluster.submit("without the bug");
        assertAllHave("first", "second", "third", "after", "without the bug");
    }

    @Test
    void aMemberThatCatchesUpNeedsNoKeyThoughTheRangeArrivesInSeveralRequests() throws IOException {
        plantBugIn("n1", "n2", "n3");
        cluster.stop(third);
        cluster.stop(follower); // so that the leader writes all commands before it reaches the first
        RaftWrites writes = cluster.node(leader).writes();
        var _ = writes.stage(List.of(UTF_8.encode(BAD)), null);
        for (int i = 0; i < 12; i++) {
            var _ = writes.stage(List.of(UTF_8.encode("x".repeat(900_000))), null);
        }
        writes.sync();
        start(follower, true, NO_KEY);
        restart(key(failedEntry(leader)), leader, follower);
        cluster.submit("after");

        start(third, true, NO_KEY);

        assertAllHave("first", "second", "after");
    }

    @Test
    void aMemberThatHasAppliedASkippedCommandStopsUntilItHasAnEmptyDisk() throws IOException {
        plantBugIn("n1", "n2", "n3");
        cluster.stop(third);
        Optional<SkipRequest> entry = key(failTheLeader());
        cluster.stop(leader);
        cluster.stop(follower);
        // The third member gets the entries from a leader that holds them back, and applies them.
        version = StateVersion.SKIPPED_ENTRIES - 1;
        start(leader, true, entry);
        start(third, false, NO_KEY);
        await("the third member has applied the command", () -> has(third, BAD));
        long _ = cluster.node(third).takeSnapshot();
        cluster.stop(third);
        cluster.stop(leader);

        version = StateVersion.latest();
        start(leader, true, entry);
        start(follower, true, entry);
        cluster.submit("after");
        start(third, false, NO_KEY);

        assertThat(awaitFailure(third)).hasMessageContaining("which the cluster has skipped");
        assertThat(has(third, "after")).isFalse();
        cluster.stop(third);
        DurableFiles.deleteTree(cluster.directory(third));
        start(third, false, NO_KEY);
        assertAllHave("first", "second", "after");
    }

    @Test
    void anEntryThatALaterLeaderHasAppliedIsNotSkipped() throws IOException {
        plantBugIn("n1", "n2", "n3");
        for (String id : List.of(follower, third)) {
            cluster.stop(id);
            start(id, false, NO_KEY);
            // Two members that have not heard from the leader since their start could elect one of themselves.
            cluster.submit("after the restart of " + id);
            cluster.awaitEqual();
        }
        Optional<SkipRequest> entry = key(failTheLeader());
        cluster.stop(leader);
        cluster.submit("acknowledged");

        start(leader, true, entry);

        assertThat(failedEntry(leader)).isEqualTo(entry.orElseThrow().index());
        assertThat(cluster.state(cluster.awaitLeader()).texts()).contains(BAD, "acknowledged");
    }

    @Test
    void anEntryThatOnlyAFollowerCannotApplyIsNotSkipped() throws IOException {
        plantBugIn();
        restart(NO_KEY, follower);
        long entry = cluster.submit(BAD).index();
        assertThat(failedEntry(follower)).isEqualTo(entry);

        for (String id : cluster.ids()) {
            cluster.stop(id);
        }
        for (String id : cluster.ids()) {
            start(id, id.equals(follower), key(entry));
        }

        // Either the leader's commit mark or the lack of its failure protects the entry.
        for (String id : List.of(leader, third)) {
            await(id + " holds the entry or has applied it", () -> holds(id) || has(id, BAD));
            assertThat(cluster.node(id).membership().skipped().ranges()).isEmpty();
        }
        for (String id : List.of(leader, third)) {
            cluster.stop(id);
            start(id, false, NO_KEY);
        }
        assertThat(failedEntry(follower)).isEqualTo(entry);
        cluster.stop(follower);
        cluster.submit("after");
        assertThat(cluster.state(cluster.awaitLeader()).texts()).containsExactly("first", "second", BAD, "after");
    }

    private boolean holds(String id) {
        return troubles(id).contains("is skipped");
    }

    private boolean has(String id, String text) {
        return cluster.state(id).texts().contains(text);
    }

    @Test
    void aKeyThatNamesAnEarlierEntrySkipsNothing() throws IOException {
        plantBugIn("n1", "n2", "n3");
        cluster.stop(third);
        long acknowledged = cluster.submit("third").index();
        long entry = failTheLeader();

        restart(key(acknowledged), leader, follower);
        await("a member has failed again", () -> !cluster.failures().isEmpty());
        assertThat(failedEntry(cluster.failures().keySet().iterator().next())).isEqualTo(entry);

        restart(key(entry), leader, follower);
        cluster.submit("after");
        assertAllHave("first", "second", "third", "after");
    }

    @Test
    void withoutTheLeadersDiskASkipMustBeForcedAndEveryOtherVoterMustHaveFailed() throws Exception {
        plantBugIn("n1", "n2", "n3");
        Optional<SkipRequest> entry = key(failTheLeader());
        cluster.stop(leader);
        // The others fail as soon as one of them has committed the entry. The last one learns that from a leader that
        // holds it.
        await("a follower has failed", () -> cluster.failures().size() > 1);
        String failed = cluster.failures().containsKey(follower) ? follower : third;
        String other = failed.equals(follower) ? third : follower;
        restart(entry, failed);
        assertThat(failedEntry(other)).isEqualTo(entry.orElseThrow().index());
        restart(entry, other);
        assertTheLeaderWaits("may have been acknowledged; start " + leader, follower, third);

        DurableFiles.deleteTree(cluster.directory(leader));
        start(leader, true, entry);
        assertTheLeaderWaits("may have been acknowledged; see", follower, third);
        cluster.stop(leader);

        Optional<SkipRequest> forced = entry.map(request -> new SkipRequest(request.index(), true));
        restart(forced, follower, third);
        assertTheLeaderWaits("a failure at every voter; start " + leader, follower, third);

        start(leader, true, forced);
        cluster.submit("after");
        assertAllHave("first", "second", "after");
    }

    @Test
    void beforeAnUpgradeIsFinalizedEveryMemberMustAnswer() throws Exception {
        version = StateVersion.SKIPPED_ENTRIES - 1;
        plantBugIn("n1", "n2", "n3");
        cluster.stop(third);
        Optional<SkipRequest> entry = key(failTheLeader());

        restart(entry, leader, follower);
        assertTheLeaderWaits("the upgrade is not finalized", leader, follower);

        start(third, true, entry);
        cluster.submit("after");
        assertAllHave("first", "second", "after");
    }
}
