package io.walnut.wal.logs.machine;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.ProducerEpoch;
import io.walnut.wal.logs.RecordTimes;
import io.walnut.wal.logs.Result;
import io.walnut.wal.logs.Result.Reason;
import io.walnut.wal.logs.UnsupportedCommandException;
import io.walnut.wal.logs.Varint;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.Command.AppendItem;
import io.walnut.wal.logs.command.CommandTest;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.MethodSource;

/** Commands, results and images of named logs, from any bytes: taken for what they say, or refused by their type. */
@Tag("jazzer")
class LogsFuzzTest {
    private static final List<Command> COMMANDS = List.of(
            new Command.Create(5, "a/b"),
            new Command.Seal("a/b", 300),
            new Command.Trim("a/b", Command.ANY_LOG, 77),
            new Command.Delete("a/b", 1),
            new Command.Append(
                    1_700_000_000_000L,
                    List.of(
                            new AppendItem(1, 0, 0, 0, 1, 0x11223344, ByteBuffer.wrap(new byte[] {1})),
                            new AppendItem(1, 9, 3, 0, 2, -1, ByteBuffer.wrap(new byte[] {7, 8, 9})))));

    static Stream<byte[]> commands() {
        return Stream.of(
                        COMMANDS,
                        CommandTest.KINDS_FROM_22.values(),
                        CommandTest.KINDS_FROM_49.values(),
                        CommandTest.KINDS_FROM_54.values())
                .flatMap(Collection::stream)
                .map(command -> command.encode().array());
    }

    @MethodSource("commands")
    @FuzzTest
    void command(byte[] input) throws Exception {
        LogStateMachine state = new LogStateMachine();
        state.apply(1, new Command.Create(5, "a/b").encode());
        LogStateMachine newest = withOpenTransaction();
        try {
            state.apply(2, ByteBuffer.wrap(input));
            newest.apply(100, ByteBuffer.wrap(input));
        } catch (UnsupportedCommandException e) {
            // the only exception that applying may throw
        }
        byte[] saved = image(newest);
        same(ByteBuffer.wrap(saved), ByteBuffer.wrap(image(LogStateMachine.load(new ByteArrayInputStream(saved)))));
        try {
            Command read = Command.decode(ByteBuffer.wrap(input));
            same(read, Command.decode(read.encode()));
        } catch (MalformedException e) {
            // typed
        }
    }

    /** Returns a state in which the examples of {@link CommandTest} find their series and their producer. */
    private static LogStateMachine withOpenTransaction() {
        Command init = new Command.InitTransactions(5, "t", 9, 7, null);
        AppendItem item = new AppendItem(1, 7, 2, 0, 4, 0, ByteBuffer.allocate(1))
                .inTransaction()
                .withRecordTimes(new RecordTimes(3, true));
        LogStateMachine state = new LogStateMachine();
        for (Command command : List.of(
                new Command.Upgrade(3),
                new Command.CreateSeries(5, "t", 2, Map.of(), "x"),
                init,
                init,
                init,
                new Command.JoinTransaction(5, "t", new ProducerEpoch(7, 2), List.of(1L, 2L)),
                new Command.Append(5, List.of(item)))) {
            state.apply(state.nextLsn(), command.encode());
        }
        return state;
    }

    static Stream<byte[]> results() {
        return Stream.of(
                        new Result.Done(new LogInfo(1, "a", 2, 3, true, 4, 5)),
                        new Result.Initialized(new ProducerEpoch(7, 2)),
                        new Result.Rejected(new Result.Rejection(Reason.FENCED, "why", 1, 2, 3)),
                        new Result.Appends(List.of(
                                new Result.Appended(1, 2, 3, true),
                                new Result.NotAppended(new Result.Rejection(Reason.MALFORMED, "", 0, 0, 0)))))
                .map(result -> result.encode().array());
    }

    @MethodSource("results")
    @FuzzTest
    void result(byte[] input) throws Exception {
        try {
            Result read = Result.decode(ByteBuffer.wrap(input));
            same(read, Result.decode(read.encode()));
        } catch (MalformedException e) {
            // typed
        }
    }

    static Stream<byte[]> images() throws Exception {
        LogStateMachine state = new LogStateMachine();
        byte[] empty = image(state);
        long lsn = 1;
        for (Command command : COMMANDS) {
            if (!(command instanceof Command.Delete)) {
                state.apply(lsn++, command.encode());
            }
        }
        return Stream.of(empty, image(state), image(withOpenTransaction()));
    }

    private static byte[] image(LogStateMachine state) throws Exception {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        state.save(bytes);
        return bytes.toByteArray();
    }

    @MethodSource("images")
    @FuzzTest
    void image(byte[] input) throws Exception {
        if (input.length < Integer.BYTES) {
            return;
        }
        CRC32C crc = new CRC32C();
        crc.update(input, 0, input.length - Integer.BYTES);
        byte[] mended = input.clone();
        ByteBuffer.wrap(mended).putInt(input.length - Integer.BYTES, (int) crc.getValue());
        try {
            byte[] saved = image(LogStateMachine.load(new ByteArrayInputStream(mended)));
            byte[] again = image(LogStateMachine.load(new ByteArrayInputStream(saved)));
            same(ByteBuffer.wrap(saved), ByteBuffer.wrap(again));
        } catch (MalformedException e) {
            // typed
        }
    }

    static Stream<byte[]> numbers() {
        return Stream.of(new byte[8], new byte[] {-1, -1, -1, -1, -1, -1, -1, 127, 0, 0, 0, 0, 0, 0, 0, 3});
    }

    @MethodSource("numbers")
    @FuzzTest
    void varint(byte[] input) {
        byte[] numbers = new byte[10 * (input.length / Long.BYTES)];
        ByteBuffer longs = ByteBuffer.wrap(input);
        int end = 0;
        while (longs.remaining() >= Long.BYTES) {
            long value = longs.getLong();
            int next = Varint.put(numbers, end, value);
            same(Varint.size(value), next - end);
            end = next;
        }
        var reader = new Varint.Reader(numbers, 0, end);
        longs.rewind();
        while (longs.remaining() >= Long.BYTES) {
            same(longs.getLong(), reader.next());
        }
    }

    private static void same(Object first, Object second) {
        if (!first.equals(second)) {
            throw new AssertionError(first + " was written and read as " + second);
        }
    }
}
