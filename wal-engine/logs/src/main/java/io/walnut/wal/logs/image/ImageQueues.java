package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.JobRange;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.QueueInfo;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.state.JobQueue;
import io.walnut.wal.logs.state.LogState;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * The queues of a log in an {@link Image}.
 *
 * <pre>
 *  count v | queue ...
 *  queue  name u16 + UTF-8 | lock ms v | attempts and flags v | back-off ms v | delay ms v | dead-letter log u16 + UTF-8 | next offset v
 *         | redeliveries v | dead letters v | trimmed v | ranges v | range ...
 *  range  distance from the previous one v | length v | status u8 | attempts v | due v | receipt i64 | request id i64 | error u16 + UTF-8
 * </pre>
 */
final class ImageQueues {
    private static final List<JobRange.Status> STATUSES = List.of(JobRange.Status.values());

    private ImageQueues() {}

    static void write(DataOutputStream out, Map<String, JobQueue> queues) throws IOException {
        putVarint(out, queues.size());
        for (Map.Entry<String, JobQueue> named : queues.entrySet()) {
            JobQueue queue = named.getValue();
            Image.putText(out, named.getKey());
            writeSettings(out, queue.settings());
            putVarint(out, queue.nextOffset());
            putVarint(out, queue.totals().redeliveries());
            putVarint(out, queue.totals().deadLetters());
            putVarint(out, queue.totals().trimmed());
            writeRanges(out, queue.ranges());
        }
    }

    static void writeSettings(DataOutputStream out, QueueSettings settings) throws IOException {
        putVarint(out, settings.lockMs());
        putVarint(out, settings.attemptsAndFlags());
        putVarint(out, settings.backoffMs());
        putVarint(out, settings.delayMs());
        Image.putText(out, settings.deadLetterLog());
    }

    static QueueSettings readSettings(ImageInput in, long logId) throws IOException, MalformedException {
        try {
            return QueueSettings.decode(in.varint(), (int) in.varint(), in.varint(), in.varint(), text(in));
        } catch (IllegalArgumentException e) {
            throw new MalformedException("image: log " + logId + ": " + e.getMessage());
        }
    }

    private static void writeRanges(DataOutputStream out, List<JobRange> ranges) throws IOException {
        putVarint(out, ranges.size());
        long end = 0;
        for (JobRange range : ranges) {
            putVarint(out, range.from() - end);
            putVarint(out, range.size());
            out.writeByte(STATUSES.indexOf(range.status()));
            putVarint(out, range.attempts());
            putVarint(out, range.dueMs());
            out.writeLong(range.receipt());
            out.writeLong(range.requestId());
            Image.putText(out, range.error());
            end = range.to();
        }
    }

    /** Adds the queues to a log that has their cursors. */
    static void read(ImageInput in, LogState log) throws IOException, MalformedException {
        for (long left = in.varint(); left != 0; left--) {
            String name = text(in);
            QueueSettings settings = readSettings(in, log.id);
            long nextOffset = in.varint();
            var queue = new JobQueue(
                    settings, nextOffset, new QueueInfo.Totals(in.varint(), in.varint(), in.varint()), readRanges(in));
            log.withCursors(cursors -> {
                cursors.addQueue(name, queue);
                return null;
            });
        }
    }

    private static List<JobRange> readRanges(ImageInput in) throws IOException, MalformedException {
        List<JobRange> ranges = new ArrayList<>();
        long end = 0;
        for (long left = in.varint(); left != 0; left--) {
            long from = end + in.varint();
            long to = from + in.varint();
            int status = in.u8();
            if (from < end || to <= from || status >= STATUSES.size()) {
                throw new MalformedException("image: jobs from offset " + from + " to " + to + " with the status "
                        + status + ", expected some from " + end + " on");
            }
            ranges.add(new JobRange(
                    from, to, STATUSES.get(status), (int) in.varint(), in.varint(), in.i64(), in.i64(), text(in)));
            end = to;
        }
        return ranges;
    }

    static String text(ImageInput in) throws IOException {
        return new String(in.text(), StandardCharsets.UTF_8);
    }
}
