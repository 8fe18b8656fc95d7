package io.walnut.node;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Alarms;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.raft.transport.wire.PeerCall;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * All nodes share the clock of this process, so the test changes what the followers report. If they report a year less, then
 * whichever node leads is a year ahead of the others.
 */
@Tag("full")
class WrongClockTest {
    private static final Duration YEAR = Duration.ofDays(365);
    private static final int STATE_VERSION = 7422;
    private static final int VITALS = 7423;
    private static final int CLOCK = 3;

    @TempDir
    Path directory;

    private volatile Duration behind = Duration.ZERO;
    private volatile int supportedVersion = 3;

    @Test
    void keysExpireByTheTimeOfTheClusterAtEveryNode() throws Exception {
        behind = YEAR;
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            start(members);
            byte[] key = {1};
            var _ = walnut.createLog("locks", LogSettings.KEEP_ALL.withCompactByKey(true));
            long token = walnut.append("locks", Record.of(key, key).withTimeToLive(Duration.ofHours(1)))
                    .token();
            for (int n = 1; n <= 3; n++) {
                assertThat(walnut.get(
                                "locks",
                                key,
                                ReadOptions.from(0).at(members.endpoint(n)).after(token)))
                        .isPresent();
            }
        }
    }

    @Test
    void aLeaderThatIsAheadUsesTheTimeOfTheOthersFromItsFirstCommandOn() throws Exception {
        behind = YEAR;
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            start(members);
            Instant earliest = followersTime().minusSeconds(10);

            Instant created = walnut.createLog("log").created();
            Instant appended = append(walnut);

            // A commit records its time only with version 2 of the state, which a transaction waits for.
            Instant together = walnut.appendAll(List.of(LogAppend.to("log", Record.of(new byte[1]))))
                    .getFirst()
                    .timestamp();
            walnut.commitCursor("log", "reader", 1);
            Instant moved =
                    Objects.requireNonNull(walnut.cursors("log").getFirst().moved());

            assertThat(List.of(created, appended, together, moved))
                    .allSatisfy(time ->
                            assertThat(time).isBetween(earliest, followersTime().plusSeconds(10)));
        }
    }

    @Test
    void aFutureTimeRaisesAnAlarmUntilAllMembersAreUpgradedAndIsThenSetBack() throws Exception {
        supportedVersion = 2;
        try (Members members = new Members(3);
                Walnut walnut = Walnut.connect(members.endpoints())) {
            start(members);
            Alarms alarms = new Alarms(walnut.admin());
            var _ = walnut.createLog("log");
            var _ = append(walnut);

            // Settings and retention work while the members support only version 2.
            var _ = walnut.createLog("short", LogSettings.KEEP_ALL.withMaxRecords(1));
            var _ = walnut.append("short", Record.of(new byte[1]), Record.of(new byte[1]));
            behind = YEAR;
            await("the alarm", () -> hasFutureTime(alarms));
            await("retention by count", () -> walnut.describe("short").startOffset() == 1);
            assertThat(append(walnut)).isAfter(followersTime().plusSeconds(86_400));

            supportedVersion = 3;
            await("the alarm has ended", () -> !hasFutureTime(alarms));
            assertThat(append(walnut)).isBefore(followersTime().plusSeconds(10));
            assertThat(walnut.offsetAt("log", followersTime().plusSeconds(10))).isEqualTo(3);
            var _ = walnut.alter("log", LogSettings.KEEP_ALL.withMaxAge(Duration.ofMillis(1)));
            await("retention by age", () -> walnut.describe("log").startOffset() == 3);
        }
    }

    private static boolean hasFutureTime(Alarms alarms) {
        return alarms.list().stream().anyMatch(alarm -> alarm.kind().equals("future-time"));
    }

    private static Instant append(Walnut walnut) {
        return walnut.append("log", Record.of(new byte[1])).timestamp();
    }

    private Instant followersTime() {
        return Instant.now().minus(behind);
    }

    private void start(Members members) throws Exception {
        for (int n = 1; n <= 3; n++) {
            members.start(n, members.config(n, "test", directory.resolve("n" + n)), this::report);
        }
    }

    private CompletableFuture<? extends MessageLite> report(PeerCall call, PeerCall.Handler next) {
        return next.handle(call).<MessageLite>thenApply(answer -> {
            if (!(answer instanceof AppendEntriesReplyProto reply)
                    || !reply.getUnknownFields().hasField(VITALS)) {
                return answer;
            }
            List<Long> vitals =
                    new ArrayList<>(reply.getUnknownFields().getField(VITALS).getVarintList());
            vitals.set(CLOCK, vitals.get(CLOCK) - behind.toMillis());
            var fields = UnknownFieldSet.newBuilder(reply.getUnknownFields())
                    .clearField(VITALS)
                    .clearField(STATE_VERSION)
                    .mergeVarintField(STATE_VERSION, supportedVersion);
            var changed = UnknownFieldSet.Field.newBuilder();
            vitals.forEach(changed::addVarint);
            return reply.toBuilder()
                    .setUnknownFields(fields.addField(VITALS, changed.build()).build())
                    .build();
        });
    }
}
