package io.walnut.wal.logs.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.logs.BackupMark;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.LogSettings;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.archive.BatchSummary;
import io.walnut.wal.logs.archive.Extent;
import io.walnut.wal.logs.archive.Pack;
import io.walnut.wal.logs.archive.PackId;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.gaps.Compaction;
import io.walnut.wal.logs.gaps.DeleteHolds;
import io.walnut.wal.logs.gaps.OffsetRanges;
import io.walnut.wal.logs.machine.LogStateMachine;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

public class CommandTest {
    private static final Command.Append APPEND = new Command.Append(
            1_700_000_000_000L,
            List.of(
                    new AppendItem(1, 0, 0, 0, 1, 0x11223344, ByteBuffer.wrap(new byte[] {1})),
                    new AppendItem(2, 0xABCDEFL, 3, 4, 5, -1, ByteBuffer.wrap(new byte[] {7, 8, 9}))));
    private static final ProducerEpoch PRODUCER = new ProducerEpoch(7, 2);
    private static final LogSeries SERIES = new LogSeries("t", 1, 2);
    private static final AppendItem TIMED = new AppendItem(
            1, 7, 2, 0, 1, 3, ByteBuffer.wrap(new byte[] {9}), 4, 5, true, new RecordTimes(6, true), KeyChecks.NONE);
    private static final String ITEM_HEX =
            "0100000000000000 0700000000000000 02000000 0000000000000000 01000000 03000000 01000000 09";

    /** The commands for series, transactions, record times and packs, by their bytes. */
    public static final Map<String, Command> KINDS_FROM_22 = new TreeMap<>(Map.of(
            "0116 0500000000000000 010074 02000000 01 0b0900000000000000 010078",
            new Command.CreateSeries(5, "t", 2, Map.of(Setting.MIN_COMPACTION_LAG_MS, 9L), "x"),
            "0117 0500000000000000 0100000000000000 02000000 010074 03000000",
            new Command.GrowSeries(5, SERIES, 3),
            "0118 0100000000000000 02000000 010074 00 01 010078",
            new Command.ConfigureSeries(SERIES, Map.of(), "x"),
            "0119 0100000000000000 02000000 010074",
            new Command.DeleteSeries(SERIES),
            "011a 0500000000000000 00 01000000 0f 0600000000000000 0400000000000000 0500000000000000" + ITEM_HEX,
            new Command.Append(5, List.of(TIMED)),
            "011b 0500000000000000 01000000 01" + ITEM_HEX + "00000000",
            new Command.AtomicAppend(
                    5,
                    List.of(new AppendItem(1, 7, 2, 0, 1, 3, TIMED.bytes()).withRecordTimes(RecordTimes.APPEND_TIME)),
                    List.of()),
            "011c 0500000000000000 010074 09000000 0800000000000000 01 0700000000000000 02000000",
            new Command.InitTransactions(5, "t", 9, 8, PRODUCER),
            "011d 0500000000000000 010074 0700000000000000 02000000 01000000 0100000000000000",
            new Command.JoinTransaction(5, "t", PRODUCER, List.of(1L)),
            "011e 0500000000000000 010074 0700000000000000 02000000 01",
            new Command.EndTransaction(5, "t", PRODUCER, true),
            "011f 0500000000000000 0900000000000000 01000000 0700000000000000",
            new Command.ExpireTransactions(5, 9, List.of(7L))));

    static {
        var pack = new PackId(5, 6);
        KINDS_FROM_22.put(
                "0120 0500000000000000 0600000000000000 010068 09000000 07000000 01000000"
                        + " 0000000000000001 0000000000000005 0000000000000006 00000000 00000009 00000002 00000003"
                        + " 0000000000000001 0000000000000002 0000000000000003 0000000000000004 0000000000000005"
                        + " 0000000000000006 0000000000000007",
                new Command.Archive(
                        new Pack(pack, "h", 9, 7),
                        List.of(new Extent(1, pack, 0, 9, 2, 3, new BatchSummary(1, 2, 3, 4, 5, 6, 7)))));
        KINDS_FROM_22.put(
                "0121 0100000000000000 0200000000000000 0500000000000000 0600000000000000",
                new Command.SweepPacks(1, 2, pack));
        KINDS_FROM_22.put("0122 0000000000000000 010068", new Command.AdoptPacks("h"));
        KINDS_FROM_22.put(
                "0128 0100000000000000 0200000000000000 0300000000000000 0400000000000000 0500000000000000",
                new Command.SkipOffsets(1, 2, 3, 4, 5));
    }

    public static final Map<String, Command> KINDS_FROM_49 = new TreeMap<>(Map.of(
            "0131 0500000000000000 010074 0700000000000000 02000000 01 0800000000000000",
            new Command.EndTransaction(5, "t", PRODUCER, true, 8),
            "0132 0200000000000000 010061 0000 010062 010076",
            new Command.ChangeAccess(new TreeMap<>(Map.of("b", "v", "a", ""))),
            "0133 0100000000000000 04000000 "
                    + "01 0200000000000000 010071 0300000000000000 04000000 0500000000000000 0600000000000000 010064 0700000000000000 "
                    + "02 0200000000000000 010071 0900000000000000 01000000 0100000000000000 0300000000000000 "
                    + "03 0200000000000000 010071 0300000000000000 0400000000000000 05000000 0600000000000000 0700000000000000 "
                    + "04 01000000 0200000000000000 010071 0300000000000000 0400000000000000 0500000000000000 01 0600000000000000 010065 ",
            new Command.UseQueues(
                    1,
                    List.of(
                            new QueueRequest.Configure(2, "q", new QueueSettings(3, 4, 5, 6, "d"), 7),
                            new QueueRequest.Reset(
                                    2,
                                    "q",
                                    9,
                                    new OffsetRanges.Builder().add(1, 3).build()),
                            new QueueRequest.Take(2, "q", 3, 4, 5, 6, 7),
                            new QueueRequest.Settle(
                                    List.of(new Settlement(2, "q", 3, 4, 5, Settlement.Outcome.RELEASE, 6, "e"))))),
            "0134 0100000000000000 00000000 01000000 "
                    + "0200000000000000 010071 0300000000000000 0400000000000000 0500000000000000 05 ffffffffffffffff 0000 ",
            new Command.AtomicAppend(
                    1,
                    List.of(),
                    List.of(),
                    List.of(new Settlement(2, "q", 3, 4, 5, Settlement.Outcome.DEAD_LETTER, -1, "")))));

    private static final String SERIES_HEX = " 0100000000000000 02000000 010074 ";

    /** The commands for topics, deletions and restores. */
    public static final Map<String, Command> KINDS_FROM_54 = new TreeMap<>(Map.ofEntries(
            Map.entry("0136" + SERIES_HEX + "01", new Command.DeclareTopic(SERIES, true)),
            Map.entry("0137" + SERIES_HEX + "0500000000000000", new Command.FenceTopic(SERIES, 5)),
            Map.entry(
                    "013b" + SERIES_HEX + "02000000 0300000000000000 0400000000000000",
                    new Command.TrimSeries(SERIES, List.of(3L, 4L))),
            Map.entry(
                    "013c 0100000000000000 01000000 0100000000000000 0300000000000000 0200000000000000 0700000000000000",
                    new Command.Supersede(
                            1, new OffsetRanges.Builder().add(1, 3).build(), 2, 7)),
            Map.entry("013d 0500000000000000" + SERIES_HEX + "0600000000000000", new Command.SoftDelete(5, SERIES, 6)),
            Map.entry("013e 0100000000000000 010075 01 00", new Command.Undelete(1, "u", true, false)),
            Map.entry("013f 0500000000000000 01000000 0100000000000000", new Command.Purge(5, List.of(1L))),
            Map.entry(
                    "0140 0100000000000000 0200000000000000 0300000000000000 0400000000000000",
                    new Command.MarkBackup(new BackupMark(1, 2, 3, 4))),
            Map.entry(
                    "0141 0500000000000000 01000000 08 0400000000000000 0500000000000000 0100000000000000 0000000000000000 00000000 0000000000000000 01000000 03000000 01000000 09 01000000 0600000000000000",
                    new Command.Import(5, List.of(new AppendItem(1, 0, 0, 0, 1, 3, TIMED.bytes(), 4, 5)), List.of(6L))),
            Map.entry("0142 0100000000000000 02000000 01000000 09", new Command.ImportState(1, 2, TIMED.bytes())),
            Map.entry(
                    "0143 0100000000000000 0100000000000000 0200000000000000 0300000000000000 0400000000000000 0500000000000000 0600000000000000",
                    new Command.ImportKeys(List.of(new FirstAppend(new KeyHash(1, 2), 3, 4, 5, 6)))),
            Map.entry("0144" + SERIES_HEX + "010075 00", new Command.FinishRestore(SERIES, "u", false))));

    private static final Command SEARCHED_TRIM = new Command.Trim("u", 1, 77, 9, 5);
    private static final Command SEARCHED_TRIMS = new Command.TrimSeries(SERIES, List.of(3L, 4L), 9);
    private static final Command SEARCHED_RETENTION =
            new Command.Retain(5, List.of(new Command.Retain.Due(1, 2, 3, 4, 2)), 9);
    private static final Command SEARCHED_DELETION = new Command.SoftDelete(5, SERIES, 6, 9);
    private static final Map<String, Command> SEARCHED_REMOVALS = Map.of(
            "014a 0100000000000000 4d00000000000000 010075 0900000000000000 0500000000000000",
            SEARCHED_TRIM,
            "014b" + SERIES_HEX + "02000000 0300000000000000 0400000000000000 0900000000000000",
            SEARCHED_TRIMS,
            "014c 0500000000000000 01000000 0100000000000000 0200000000000000 0300000000000000 0400000000000000 0200000000000000 0900000000000000",
            SEARCHED_RETENTION,
            "014d 0500000000000000" + SERIES_HEX + "0600000000000000 0900000000000000",
            SEARCHED_DELETION);

    private static final Command TOPIC_LEASE = new Command.Lease(6, 300, "r", "w", 7, 5, true);
    private static final Command REDELIVER = new Command.Redeliver(
            6,
            "g",
            new TreeMap<>(Map.of(9L, new OffsetRanges.Builder().add(1, 3).build())),
            new Command.CursorMove(1, "r", 2, 3, 0));

    private static final List<Command> ALL = List.of(
            new Command.Create(5, "a/b"),
            new Command.Seal("a/b", Command.ANY_LOG),
            new Command.Trim("a/b", Command.ANY_LOG, 77),
            new Command.Delete("a/b", Command.ANY_LOG),
            new Command.Seal("a/b", 300),
            new Command.Trim("a/b", -1, 77),
            new Command.Delete("a/b", 1),
            new Command.Create(5, "a/b", new LogSettings(1, 2, 3, 4)),
            new Command.Alter("a/b", 300, new LogSettings(1, 2, 3, 4)),
            new Command.Fence("a/b", 300, 7),
            new Command.CommitCursor("a/b", 300, "reader", 77),
            new Command.Append(6, APPEND.items(), true),
            new Command.Upgrade(2),
            new Command.Rewind(5),
            new Command.ForgetProducers(5, 3, List.of(1L, 2L)),
            new Command.Configure(5, "a", 300, true, Map.of(Setting.COMPRESSION, 2L, Setting.MAX_AGE_MS, 9L)),
            new Command.Expire(5, List.of(300L, 1L)),
            new Command.Retain(5, List.of(new Command.Retain.Due(300, 7, 4, 9))),
            new Command.Compact(
                    300, 7, Compaction.NONE.withHolds(DeleteHolds.NONE.with(new DeleteHolds.Hold(1, 4, 9)))),
            new Command.Compact(300, 7, 8, Compaction.NONE),
            new Command.Compact(
                    300, 7, new Compaction(new OffsetRanges.Builder().add(1, 3).build(), 4, 5, 6)),
            new Command.AtomicAppend(6, APPEND.items(), List.of(new Command.CursorMove(300, "reader", 76, 77, 5))),
            new Command.AtomicAppend(6, List.of(), List.of(new Command.CursorMove(1, "r", Command.ANY_OFFSET, 0, 0))),
            new Command.Lease(6, 300, "reader", "worker", 30_000, 5),
            SEARCHED_TRIM,
            SEARCHED_TRIMS,
            SEARCHED_RETENTION,
            SEARCHED_DELETION,
            TOPIC_LEASE,
            REDELIVER,
            new Command.OpenProducer(300, 77, 5, false),
            new Command.ResolveProducer(300, 77, 5, 6),
            new Command.Append(
                    6, List.of(new AppendItem(1, 0, 0, 0, 1, 2, ByteBuffer.wrap(new byte[] {1}), 77, 3)), false),
            APPEND);

    @Test
    void everyCommandComesBackAsItWas() throws Exception {
        for (Command command : ALL) {
            assertThat(Command.decode(command.encode())).isEqualTo(command);
        }
    }

    @Test
    void theLargeBatchesOfAnAppendAreSharedWithItsParts() {
        var random = new Random(1);
        List<Command.AppendItem> items = new ArrayList<>();
        for (int length : new int[] {20_000, 10, 256, 257, 9_000}) {
            byte[] bytes = new byte[length];
            random.nextBytes(bytes);
            items.add(new Command.AppendItem(items.size() + 1, 0, 0, 0, 1, 7, ByteBuffer.wrap(bytes)));
        }
        var append = new Command.Append(5, items);
        ByteBuffer joined = ByteBuffer.allocate(append.encode().remaining());
        List<ByteBuffer> parts = append.encodeInParts();
        parts.forEach(part -> joined.put(part.duplicate()));

        assertThat(joined.flip()).isEqualTo(append.encode());
        assertThat(parts)
                .hasSize(7)
                .contains(
                        items.get(0).bytes(), items.get(3).bytes(), items.get(4).bytes());
    }

    @Test
    void forgettingDeletedLogsIsKind39AndNeedsVersion4() throws MalformedException {
        Command command = new Command.ForgetDeletedLogs();

        assertThat(command.encode()).isEqualTo(ByteBuffer.wrap(new byte[] {1, 39, 0, 0, 0, 0, 0, 0, 0, 0}));
        assertThat(Command.decode(command.encode())).isEqualTo(command);
        assertThat(command.stateVersion()).isEqualTo(4);
    }

    @Test
    void theKindsFrom22HaveTheBytesOfTheFormatAndNeedVersion3() throws Exception {
        for (Map.Entry<String, Command> each : KINDS_FROM_22.entrySet()) {
            Command command = each.getValue();
            assertThat(hex(command)).isEqualTo(each.getKey().replace(" ", ""));
            assertThat(Command.decode(command.encode())).isEqualTo(command);
            assertThat(command.stateVersion()).isEqualTo(3);
        }
    }

    @Test
    void theRenewalOfLocksHasTheBytesOfTheFormatAndNeedsVersion5() throws MalformedException {
        Command command = new Command.UseQueues(1, List.of(new QueueRequest.RenewLocks(2, "q")));
        assertThat(command.encode())
                .isEqualTo(ByteBuffer.wrap(
                        HexFormat.of().parseHex("0133010000000000000001000000050200000000000000010071")));
        assertThat(Command.decode(command.encode())).isEqualTo(command);
        assertThat(command.stateVersion()).isEqualTo(5);
    }

    @Test
    void aPinHasTheBytesOfTheFormatAndNeedsVersion5() throws Exception {
        Command command = new Command.PinTransaction("t", PRODUCER);
        assertThat(hex(command)).isEqualTo("0135" + "0000000000000000" + "010074" + "070000000000000002000000");
        assertThat(Command.decode(command.encode())).isEqualTo(command);
        assertThat(command.stateVersion()).isEqualTo(5);
    }

    @Test
    void theKindsFrom49HaveTheBytesOfTheFormatAndNeedVersion4() throws Exception {
        for (Map.Entry<String, Command> each : KINDS_FROM_49.entrySet()) {
            Command command = each.getValue();
            assertThat(hex(command)).isEqualTo(each.getKey().replace(" ", ""));
            assertThat(Command.decode(command.encode())).isEqualTo(command);
            assertThat(command.stateVersion()).isEqualTo(4);
        }
    }

    @Test
    void theKindsFrom54HaveTheBytesOfTheFormatAndNeedVersion5() throws Exception {
        for (Map.Entry<String, Command> each : KINDS_FROM_54.entrySet()) {
            Command command = each.getValue();
            assertThat(hex(command)).isEqualTo(each.getKey().replace(" ", ""));
            assertThat(Command.decode(command.encode())).isEqualTo(command);
            assertThat(command.stateVersion()).isEqualTo(5);
        }
    }

    @Test
    void forgottenKeysAndVersionsOfKeysNeedVersion6() throws Exception {
        var versions = new KeyChecks.Versions(List.of(new KeyChecks.VersionedKey(7, true)), 9, 0, 3);
        var item = new Command.AppendItem(1, 0, 0, 0, 1, 0, ByteBuffer.allocate(1));
        for (Command command : List.of(
                new Command.Compact(1, 2, 3, Compaction.NONE, 4),
                new Command.Append(5, List.of(item.withKeys(new KeyChecks(null, null, null, null, 8, null, 3)))),
                new Command.Append(5, List.of(item.withKeys(new KeyChecks(null, null, null, null, 0, versions, 0)))))) {
            assertThat(Command.decode(command.encode())).isEqualTo(command);
            assertThat(command.stateVersion()).isEqualTo(6);
        }
    }

    @Test
    void searchedRemovalsHaveTheBytesOfTheFormatAndNeedVersion6() {
        SEARCHED_REMOVALS.forEach((bytes, command) -> {
            assertThat(hex(command)).isEqualTo(bytes.replace(" ", ""));
            assertThat(command.stateVersion()).isEqualTo(6);
        });
    }

    @Test
    void redeliveriesAndLeasesOfTopicsHaveTheBytesOfTheFormatAndNeedVersion6() {
        assertThat(hex(REDELIVER))
                .isEqualTo("0147" + "0600000000000000" + "010067" + "01000000" + "0900000000000000" + "01000000"
                        + "0100000000000000" + "0300000000000000" + "0100000000000000" + "0200000000000000"
                        + "0300000000000000" + "0000000000000000" + "010072");
        assertThat(hex(TOPIC_LEASE))
                .isEqualTo("0148" + "0600000000000000" + "2c01000000000000" + "0700000000000000" + "0500000000000000"
                        + "010072" + "010077");
        var finished = new Settlement(9, "g", 1, 2, 5, Settlement.Outcome.REDELIVERED, -1, "");
        assertThat(List.of(
                        REDELIVER, TOPIC_LEASE, new Command.AtomicAppend(6, List.of(), List.of(), List.of(finished))))
                .allMatch(command -> command.stateVersion() == 6);
    }

    @Test
    void theCommandsOfVersion2HaveTheBytesOfTheFormat() {
        assertThat(hex(new Command.Upgrade(2))).isEqualTo("010b0200000000000000");
        assertThat(hex(new Command.AtomicAppend(6, List.of(), List.of(new Command.CursorMove(1, "r", 2, 3, 4)))))
                .isEqualTo("010c060000000000000000000000010000000100000000000000020000000000"
                        + "000003000000000000000400000000000000010072");
        assertThat(hex(new Command.Lease(6, 300, "r", "w", 7, 5)))
                .isEqualTo("010d06000000000000002c010000000000000700000000000000050000000000" + "0000010072010077");
        assertThat(hex(new Command.Configure(
                        5, "a", 300, true, Map.of(Setting.COMPRESSION, 2L, Setting.MAX_AGE_MS, 9L))))
                .isEqualTo("010f05000000000000002c010000000000000102010900000000000000070200" + "000000000000010061");
        assertThat(hex(new Command.Expire(5, List.of(300L, 1L))))
                .isEqualTo("01100500000000000000020000002c010000000000000100000000000000");
        assertThat(hex(new Command.Retain(5, List.of(new Command.Retain.Due(300, 7, 4, 9)))))
                .isEqualTo("0114" + "0500000000000000" + "01000000" + "2c01000000000000" + "0700000000000000"
                        + "0400000000000000" + "0900000000000000");
        assertThat(hex(new Command.Compact(
                        300,
                        7,
                        new Compaction(new OffsetRanges.Builder().add(1, 3).build(), 4, 5, 6))))
                .isEqualTo("01112c01000000000000" + "0700000000000000" + "01000000010000000000000003000000000000000400"
                        + "00000000000005000000000000000600000000000000");
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        assertThat(HexFormat.of()
                        .formatHex(new Command.Trim("a/b", Command.ANY_LOG, 77)
                                .encode()
                                .array()))
                .isEqualTo("010300000000000000004d000000000000000300612f62");
        assertThat(HexFormat.of()
                        .formatHex(new Command.Trim("a/b", 300, 77).encode().array()))
                .isEqualTo("01032c010000000000004d000000000000000300612f62");
        assertThat(HexFormat.of()
                        .formatHex(new Command.Seal("a/b", 300).encode().array()))
                .isEqualTo("01022c010000000000000300612f62");
        assertThat(HexFormat.of()
                        .formatHex(new Command.Delete("a/b", 300).encode().array()))
                .isEqualTo("01042c010000000000000300612f62");
        String settings = "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000";
        assertThat(hex(new Command.Create(5, "a/b", new LogSettings(1, 2, 3, 4))))
                .isEqualTo("0106" + "0500000000000000" + settings + "0300612f62");
        assertThat(hex(new Command.Alter("a/b", 300, new LogSettings(1, 2, 3, 4))))
                .isEqualTo("0108" + "2c01000000000000" + settings + "0300612f62");
        assertThat(hex(new Command.Fence("a/b", 300, 7)))
                .isEqualTo("0109" + "2c01000000000000" + "0700000000000000" + "0300612f62");
        assertThat(hex(new Command.CommitCursor("a/b", 300, "r", 77)))
                .isEqualTo("010a" + "2c01000000000000" + "4d00000000000000" + "0300612f62" + "010072");
        assertThat(hex(new Command.OpenProducer(300, 77, 5, true)))
                .isEqualTo("010e" + "2c01000000000000" + "4d00000000000000" + "05000000" + "01");
        assertThat(hex(new Command.ResolveProducer(300, 77, 5, 6)))
                .isEqualTo("0112" + "2c01000000000000" + "4d00000000000000" + "05000000" + "0600000000000000");
        assertThat(hex(new Command.Upgrade(2))).isEqualTo("010b" + "0200000000000000");
        assertThat(hex(new Command.AtomicAppend(6, List.of(), List.of(new Command.CursorMove(300, "r", 76, 77, 5)))))
                .isEqualTo("010c" + "0600000000000000" + "00000000" + "01000000" + "2c01000000000000"
                        + "4c00000000000000" + "4d00000000000000" + "0500000000000000" + "010072");
        assertThat(hex(new Command.Lease(6, 300, "r", "w", 30_000, 5)))
                .isEqualTo("010d" + "0600000000000000" + "2c01000000000000" + "3075000000000000" + "0500000000000000"
                        + "010072" + "010077");
        AppendItem item = new AppendItem(1, 0, 0, 0, 1, 0x11223344, ByteBuffer.wrap(new byte[] {1}), 77, 3);
        assertThat(hex(new Command.Append(6, List.of(item), true)))
                .isEqualTo("0107" + "0600000000000000" + "01" + "01000000"
                        + "4d00000000000000" + "0300000000000000"
                        + "0100000000000000" + "0000000000000000" + "00000000" + "0000000000000000" + "01000000"
                        + "44332211" + "01000000" + "01");
        assertThat(HexFormat.of().formatHex(APPEND.encode().array()))
                .isEqualTo("01050068e5cf8b010000" + "02000000"
                        + "0100000000000000" + "0000000000000000" + "00000000" + "0000000000000000" + "01000000"
                        + "44332211"
                        + "01000000" + "01"
                        + "0200000000000000" + "efcdab0000000000" + "03000000" + "0400000000000000" + "05000000"
                        + "ffffffff"
                        + "03000000" + "070809");
    }

    private static String hex(Command command) {
        return HexFormat.of().formatHex(command.encode().array());
    }

    @Test
    void anotherVersionOrKindIsMalformed() {
        for (String bad : List.of("0201", "0002", "0100", "010b")) {
            byte[] bytes = HexFormat.of().parseHex(bad + "2c01000000000000" + "0300612f62");
            assertThatThrownBy(() -> Command.decode(ByteBuffer.wrap(bytes))).isInstanceOf(MalformedException.class);
        }
    }

    @Test
    void everyCutIsMalformed() {
        for (Command command : ALL) {
            byte[] bytes = command.encode().array();
            for (int length = 0; length < bytes.length; length++) {
                ByteBuffer cut = ByteBuffer.wrap(bytes, 0, length);
                assertThatThrownBy(() -> Command.decode(cut)).isInstanceOf(MalformedException.class);
            }
        }
    }

    @Test
    void wildBytesAreRefusedAlikeAndChangeNothing() {
        long seed = Long.getLong("walnut.seed", 20261121);
        Random random = new Random(seed);
        LogStateMachine state = new LogStateMachine();
        for (int i = 0; i < 100_000; i++) {
            byte[] bytes = random.nextBoolean()
                    ? new byte[random.nextInt(80)]
                    : APPEND.encode().array();
            if (bytes.length < 80) {
                random.nextBytes(bytes);
                if (bytes.length > 1) {
                    bytes[0] = (byte) (1 + random.nextInt(2));
                    bytes[1] = (byte) random.nextInt(16);
                }
            } else {
                bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
            }
            Result result;
            try {
                result = state.apply(i, ByteBuffer.wrap(bytes));
            } catch (UnsupportedCommandException e) {
                assertThat(state.nextLsn()).isLessThanOrEqualTo(i);
                continue;
            }
            assertThat(result)
                    .as("repeat with -Dwalnut.seed=" + seed + ", step " + i)
                    .isNotNull();
            if (result instanceof Result.Rejected(Result.Rejection rejection)) {
                assertThat(rejection.reason()).isNotEqualTo(Reason.LOG_SEALED);
            }
        }
    }

    @Test
    void aCommandOfALaterReleaseIsNotSkipped() {
        LogStateMachine state = new LogStateMachine();
        for (ByteBuffer command : List.of(
                new Command.Upgrade(StateVersion.latest() + 1L).encode(),
                APPEND.encode().put(0, (byte) 2),
                APPEND.encode().put(1, (byte) 255))) {
            assertThatThrownBy(() -> state.apply(7, command))
                    .isInstanceOf(UnsupportedCommandException.class)
                    .hasMessageContainingAll("entry 7", "needs a release later than");
        }
        assertThat(state.nextLsn()).isZero();
        assertThat(state.version()).isEqualTo(1);
    }

    @Test
    void everyResultComesBackAsItWas() throws Exception {
        List<Result> results = List.of(
                new Result.Done(new LogInfo(1, "a", 2, 3, true, 4, 5)),
                new Result.Rejected(new Result.Rejection(Reason.FENCED, "why", 1, 2, 3)),
                new Result.Leased(1, 2, 3),
                new Result.Opened(1, 2),
                new Result.Appends(List.of(
                        new Result.Appended(1, 2, 3, true),
                        new Result.NotAppended(new Result.Rejection(Reason.MALFORMED, "", 0, 0, 0)))));
        for (Result result : results) {
            assertThat(Result.decode(result.encode())).isEqualTo(result);
            byte[] bytes = result.encode().array();
            for (int length = 0; length < bytes.length; length++) {
                ByteBuffer cut = ByteBuffer.wrap(bytes, 0, length);
                assertThatThrownBy(() -> Result.decode(cut)).isInstanceOf(MalformedException.class);
            }
        }
    }
}
