package io.walnut.node;

import static io.walnut.node.MemberDirectories.LOG;
import static io.walnut.node.MemberDirectories.RECORD;
import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.node.MemberDirectories.Stage;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.storage.WalRaftLog;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.ratis.server.impl.ElectionPause;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tries, with real elections, the hardest combinations of where one acknowledged record is good, damaged or missing on three members,
 * what each knows about it, and which member is down. {@code RepairWorld} tries the others.
 *
 * <p>Whenever one good copy exists, it survives. Appends go on whenever a running member has the record or
 * has applied it; without that, nothing says which offsets later records get.
 *
 * <p>A case names the {@link Stage} of n1, n2 and n3. A {@code *} means that the record is damaged there, and {@code **} that its
 * neighbour is damaged too. With {@code running}, the bits flip while n1 leads and n2 follows, and n3 starts afterwards.
 */
@Tag("full")
class DamageCombinationsTest {
    private static MemberDirectories directories;

    @TempDir
    Path directory;

    private StorageCluster cluster;
    private int records;

    record Copy(Stage stage, int flips) {
        boolean isGood() {
            return stage.hasRecord() && flips == 0;
        }

        @Override
        public String toString() {
            return stage + "*".repeat(flips);
        }
    }

    /** @param down the member that is down at first, or 0 */
    record Case(List<Copy> copies, boolean running, int down) {
        static Case parse(String text) {
            List<String> words = List.of(text.split(" "));
            return new Case(
                    words.subList(0, 3).stream()
                            .map(word -> new Copy(
                                    Stage.valueOf(word.replace("*", "")),
                                    word.length() - word.replace("*", "").length()))
                            .toList(),
                    words.contains("running"),
                    text.endsWith("-down") ? words.getLast().charAt(1) - '0' : 0);
        }

        Copy of(int n) {
            return copies.get(n - 1);
        }

        boolean hasApplied(int n) {
            return of(n).stage == Stage.SNAPSHOT || (running && n != 3 && n != down);
        }

        boolean canGoOn(List<Integer> members) {
            return members.stream().anyMatch(n -> of(n).isGood() || hasApplied(n));
        }

        @Override
        public String toString() {
            return copies.stream().map(Copy::toString).collect(Collectors.joining(" "))
                    + (running ? " running" : "")
                    + (down > 0 ? " n" + down + "-down" : "");
        }
    }

    @BeforeAll
    static void writeHistory(@TempDir Path root) throws Exception {
        directories = new MemberDirectories(root);
    }

    @BeforeEach
    void create() {
        cluster = new StorageCluster(directory, directories.members);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @ParameterizedTest(name = "{0}")
    @ValueSource(
            strings = {
                // The only good copy is on a member that needs a snapshot and does not know that it is committed.
                "SNAPSHOT** SNAPSHOT* STORED running",
                "SNAPSHOT* SNAPSHOT* STORED running",
                // The leader cannot send what its only follower needs.
                "SNAPSHOT* SNAPSHOT MISSING running n2-down",
                "AHEAD* AHEAD MISSING running n2-down",
                "SNAPSHOT* SNAPSHOT* EMPTY running",
                // Another record has the same index.
                "SNAPSHOT* SNAPSHOT* STALE running",
                // No leader can be elected before the repair, or no repair is possible without a leader.
                "AHEAD* AHEAD* STORED",
                "STORED* STORED* STORED",
                "SNAPSHOT* AHEAD* STORED n3-down",
                // Every copy is damaged, and no member has applied the record.
                "COMMITTED* STORED* MISSING"
            })
    void aHardCase(String text) throws Exception {
        check(Case.parse(text));
    }

    private void check(Case one) throws Exception {
        arrange(one);
        if (one.down > 0) {
            if (one.canGoOn(cluster.running())) {
                appendAndSettle();
            } else {
                assertNoLeaderIsElected();
            }
            cluster.start(one.down);
        }
        if (!one.canGoOn(cluster.running())) {
            awaitLossReported(n -> one.of(n).stage.hasRecord());
            assertNoLeaderIsElected();
            return;
        }
        appendAndSettle();
        cluster.scrub();
        if (one.copies.stream().anyMatch(Copy::isGood)) {
            awaitAtEach("no damage", n -> cluster.member(n).storage().damagedPlaces() == 0);
            assertThat(cluster.hash().records()).isEqualTo(records);
            assertThat(read()).isEqualTo(tagsWithout());
            awaitAtEach("no dropped segment is left", this::hasNoDroppedSegment);
        } else {
            awaitLossReported(_ -> true);
            assertThat(read()).isEqualTo(tagsWithout(RECORD));
        }
    }

    private void arrange(Case one) throws Exception {
        for (int n = 1; n <= 3; n++) {
            directories.copyTo(directory, n, one.of(n).stage);
        }
        records = one.of(1).stage.compareTo(Stage.AHEAD) >= 0 ? MemberDirectories.ALL_RECORDS : RECORD + 1;
        if (one.running) {
            start(one, 1);
            start(one, 2);
            elect(1);
            cluster.settle();
        }
        for (int n = 1; n <= 3; n++) {
            for (int flip = 0; flip < one.of(n).flips; flip++) {
                cluster.record(n, LOG, RECORD - flip).flip();
            }
        }
        for (int n = 1; n <= 3; n++) {
            boolean runs = cluster.running().contains(n);
            if (runs && n == one.down) {
                cluster.stop(n);
            } else if (!runs && n != one.down) {
                start(one, n);
            }
        }
    }

    /** A start keeps some entries before the snapshot for followers. Without them, a follower needs the snapshot. */
    private void start(Case one, int n) throws Exception {
        cluster.start(n);
        if (one.of(n).stage == Stage.SNAPSHOT) {
            RaftGroupNode member = cluster.member(n);
            ((WalRaftLog) member.division().getRaftLog()).purgeAllBefore(member.latestSnapshot());
        }
    }

    /** The two records are in different files, so the others notice the second damage only after n3 has cut off its log. */
    @Test
    void aFollowerThatCutsOffItsLogAtALostRecordKeepsTheLastCopyOfALaterOne() throws Exception {
        int lost = 1;
        directories.copyTo(directory, 3, Stage.STORED);
        cluster.record(3, LOG, lost).flip();
        Case one = Case.parse("SNAPSHOT* SNAPSHOT* STORED");
        for (int n = 1; n <= 2; n++) {
            directories.copyTo(directory, n, Stage.SNAPSHOT);
            start(one, n);
        }
        elect(1);
        for (int n = 1; n <= 2; n++) {
            cluster.record(n, LOG, lost).flip();
            cluster.record(n, LOG, RECORD).flip();
        }
        records = MemberDirectories.ALL_RECORDS;
        cluster.start(3);

        appendAndSettle();
        cluster.scrub();
        awaitAtEach(
                "only the earlier record is lost",
                n -> cluster.member(n).storage().places().stream()
                        .map(place -> List.of(place.fromOffset(), place.toOffset(), place.lost()))
                        .toList()
                        .equals(List.of(List.of((long) lost, lost + 1L, true))));
        assertThat(read()).isEqualTo(tagsWithout(lost));
    }

    /** Without a history of terms, as after an upgrade, nothing shows that the copy is the committed entry. */
    @Test
    void aCopyThatCannotBeProvedIsKeptUntilItCanBe() throws Exception {
        Case one = Case.parse("SNAPSHOT* SNAPSHOT* STORED");
        for (int n = 1; n <= 3; n++) {
            directories.copyTo(directory, n, one.of(n).stage);
        }
        Path terms = Files.move(cluster.group(1).resolve("terms"), directory.resolve("terms"));
        Files.delete(cluster.group(2).resolve("terms"));
        for (int n = 1; n <= 2; n++) {
            cluster.record(n, LOG, RECORD).flip();
            start(one, n);
        }
        records = MemberDirectories.ALL_RECORDS;
        cluster.start(3);

        appendAndSettle();
        cluster.scrub();
        awaitAtEach("all lack the record", n -> cluster.member(n).storage().damagedPlaces() == 1);
        assertThat(cluster.running()).allMatch(n -> cluster.member(n).storage().lostRanges() == 0);

        cluster.stop(1, 2, 3);
        Files.copy(terms, cluster.group(1).resolve("terms"), StandardCopyOption.REPLACE_EXISTING);
        cluster.start(1, 2, 3);
        appendAndSettle();
        cluster.scrub();
        awaitAtEach("no damage", n -> cluster.member(n).storage().damagedPlaces() == 0);
        assertThat(read()).isEqualTo(tagsWithout());
    }

    private void appendAndSettle() throws InterruptedException {
        long begin = System.nanoTime();
        elect(cluster.running().stream().mapToInt(n -> n).toArray());
        cluster.append(LOG, records++, MemberDirectories.RECORD_BYTES);
        System.out.println("acknowledged after " + (System.nanoTime() - begin) / 1_000_000 + " ms");
        cluster.settle();
    }

    /** Lets the candidates stand in turn, which saves waiting for their election timeouts. */
    private void elect(int... candidates) throws InterruptedException {
        int[] turn = {0};
        await("a leader", () -> {
            stand(candidates[turn[0]++ % candidates.length]);
            return hasLeader();
        });
    }

    private void stand(int n) {
        ElectionPause.standNow(cluster.member(n).division(), Duration.ofMillis(200));
    }

    private boolean hasLeader() {
        return cluster.running().stream()
                .anyMatch(n -> cluster.member(n).division().getInfo().isLeader());
    }

    /** Has each member try a repair, and then stand for election until it has been turned down. */
    private void assertNoLeaderIsElected() throws InterruptedException {
        for (int n : cluster.running()) {
            cluster.member(n).storage().scrub();
        }
        awaitAtEach(
                "an attempt to repair",
                n -> !cluster.member(n).storage().progress().busy());
        for (int n : cluster.running()) {
            var division = cluster.member(n).division();
            ElectionPause.standNow(division, Duration.ZERO);
            await("the end of the election", () -> !division.getInfo().isCandidate());
        }
        assertThat(hasLeader()).isFalse();
    }

    private void awaitLossReported(Predicate<Integer> by) throws InterruptedException {
        awaitAtEach(
                "the loss is reported",
                n -> !by.test(n) || cluster.member(n).storage().lostRanges() == 1);
    }

    private void awaitAtEach(String what, Predicate<Integer> atEachMember) throws InterruptedException {
        await(what, () -> cluster.running().stream().allMatch(atEachMember));
    }

    private boolean hasNoDroppedSegment(int n) {
        try {
            String[] files = cluster.group(n).resolve("dropped").toFile().list();
            return files == null || files.length == 0;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private List<String> read() {
        List<String> tags = new ArrayList<>();
        try (LogReader reader =
                cluster.walnut.read(LOG, ReadOptions.from(0).onGap(_ -> {}).skipLost())) {
            reader.forEach(record ->
                    tags.add(record.offset() + new String(record.value(), StandardCharsets.UTF_8).replace("x", "")));
        }
        return tags;
    }

    private List<String> tagsWithout(int... lost) {
        return IntStream.range(0, records)
                .filter(number -> IntStream.of(lost).noneMatch(gone -> gone == number))
                .mapToObj(number -> number + MemberDirectories.tag(number))
                .toList();
    }
}
