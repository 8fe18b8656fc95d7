package io.walnut.chaos.export;

import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import java.io.IOException;
import java.util.List;

/**
 * The format of Elle: a batch is a transaction of appends to one list, and a read of a whole log is a read of that list. Reads of
 * a part of a log are left out, because Elle only knows whole lists, and so are trims and queries of the end.
 */
final class ListAppendEdn {
    static final ExportFormat FORM = new SimpleExportFormat(
            "list-append",
            "list-append.edn: appends and reads of whole logs, for Elle",
            250_000,
            directory -> new Writer(new EdnFile(directory.resolve("list-append.edn"))));

    private record Writer(EdnFile file, WholeReads reads) implements EdnFile.Writer {
        Writer(EdnFile file) {
            this(file, new WholeReads());
        }

        @Override
        public void invoked(Operation operation) throws IOException {
            if (operation instanceof Append append) {
                file.invoked(append, "txn", appends(append));
            } else if (operation instanceof Read read && reads.begins(read)) {
                file.invoked(read, "txn", "[[:r " + EdnFile.string(read.call().log()) + " nil]]");
            }
        }

        @Override
        public void returned(Operation operation) throws IOException {
            if (operation instanceof Append append) {
                file.returned(append, "txn", appends(append));
            } else if (operation instanceof Read read) {
                WholeReads.Whole whole = reads.ended(read);
                if (whole != null) {
                    String list = "[[:r " + EdnFile.string(read.call().log()) + " [" + ids(whole.runs()) + "]]]";
                    file.returned(whole.first(), read.call().returned(), "txn", list);
                }
            }
        }

        private static String appends(Append append) {
            StringBuilder appends = new StringBuilder();
            for (int i = 0; i < append.count(); i++) {
                appends.append(i == 0 ? "[:append " : " [:append ")
                        .append(EdnFile.string(append.call().log()))
                        .append(' ')
                        .append(append.firstId() + i)
                        .append(']');
            }
            return "[" + appends + "]";
        }

        private static StringBuilder ids(List<Run> runs) {
            StringBuilder ids = new StringBuilder();
            for (Run run : runs) {
                ids.append(ids.isEmpty() ? "" : " ").append(HistoryEdn.ids(run.firstId(), run.count()));
            }
            return ids;
        }
    }
}
