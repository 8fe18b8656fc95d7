package io.walnut.chaos.export;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Describe;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Operation.Status;
import io.walnut.chaos.history.Operation.Trim;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** The format of Jepsen's tools, with everything that the history contains. */
final class HistoryEdn {
    static final ExportFormat FORM = new SimpleExportFormat(
            "edn",
            "history.edn: all operations, for Jepsen's tools",
            250_000,
            directory -> new Writer(new EdnFile(directory.resolve("history.edn"))));

    private record Writer(EdnFile file) implements EdnFile.Writer {
        @Override
        public void invoked(Operation operation) throws IOException {
            file.invoked(operation, f(operation), "{" + request(operation) + "}");
        }

        @Override
        public void returned(Operation operation) throws IOException {
            file.returned(
                    operation, f(operation), "{" + request(operation) + answer(operation) + facts(operation) + "}");
        }
    }

    private static String f(Operation operation) {
        return operation.action() != null
                ? String.valueOf(operation.action())
                : operation.getClass().getSimpleName().toLowerCase(Locale.ROOT);
    }

    private static String request(Operation operation) {
        String log = ":log " + EdnFile.string(operation.call().log());
        return switch (operation) {
            case Append append -> log + ", :ids [" + ids(append.firstId(), append.count()) + "]";
            case Read read -> log + observer(read.mode(), read.node()) + ", :from " + read.from();
            case Describe describe -> log + observer(describe.mode(), describe.node());
            case Trim trim -> log + ", :before " + trim.before();
            case Status _ -> log;
        };
    }

    private static String answer(Operation operation) {
        return switch (operation) {
            case Append append -> known("offset", append.firstOffset());
            case Read read ->
                ", :records [" + records(read.records()) + "]" + known("start", read.start())
                        + known("end", read.end())
                        + (read.waited() == 0 ? "" : ", :waited " + read.waited());
            case Describe _ when operation.action() != null -> "";
            case Describe describe -> known("start", describe.start()) + known("end", describe.end());
            case Trim trim -> known("start", trim.start());
            case Status _ -> "";
        };
    }

    private static String facts(Operation operation) {
        return operation.call().facts().entrySet().stream()
                .map(fact -> known(fact.getKey().toString(), fact.getValue()))
                .collect(Collectors.joining());
    }

    private static String observer(Operation.Mode mode, String node) {
        return ", :mode :" + mode.name().toLowerCase(Locale.ROOT)
                + (node.isEmpty() ? "" : ", :node " + EdnFile.string(node));
    }

    private static String known(String name, long value) {
        return value == Operation.UNKNOWN ? "" : ", :" + name + " " + value;
    }

    /** Returns consecutive ids, separated by spaces. */
    static StringBuilder ids(long first, int count) {
        StringBuilder ids = new StringBuilder();
        for (int i = 0; i < count; i++) {
            ids.append(i == 0 ? "" : " ").append(first + i);
        }
        return ids;
    }

    /** Returns pairs of offset and id. */
    static StringBuilder records(List<Run> runs) {
        StringBuilder records = new StringBuilder();
        for (Run run : runs) {
            for (int i = 0; i < run.count(); i++) {
                records.append(records.isEmpty() ? "" : " ")
                        .append('[')
                        .append(run.offset() + i)
                        .append(' ')
                        .append(run.firstId() + i)
                        .append(']');
            }
        }
        return records;
    }
}
