package io.walnut.node.security;

import com.codahale.metrics.Counter;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.json.JsonWriteFeature;
import io.walnut.node.rate.RateLimiter;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes changes and refusals as lines of JSON. A thread of its own does the writing, so no caller waits for the disk. Events that
 * cannot be written are counted, and a line says how many. Thread-safe.
 */
public final class AuditLog implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuditLog.class);
    static final long FILE_BYTES = 16 << 20;
    static final int OLD_FILES = 7;
    private static final int QUEUE = 16_384;
    private static final int MOST_CHARS = 1_000;
    // Per minute, and at once.
    static final int REFUSALS_OF_ONE = 120;
    private static final int REFUSALS_OF_ALL = 600;

    /** Per minute, for the changes of each principal and for all refusals. The rest goes to other files, and displaces nothing here. */
    static final int SHARE_BYTES = 64 << 10;
    /** About what a line has besides its fields. */
    private static final int LINE_BYTES = 110;

    private static final JsonFactory JSON =
            JsonFactory.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

    static final AuditLog NONE = new AuditLog(null, "", new Counter());

    /** @param fields names and values in turn */
    private record Event(Instant time, String kind, List<String> fields) {}

    private final String nodeId;
    private final Counter dropped;
    private final BlockingQueue<Event> queue = new LinkedBlockingQueue<>(QUEUE);
    private final RateLimiter refusals = new RateLimiter(() -> System.nanoTime() / 60);
    private final BlockingQueue<Event> excess = new LinkedBlockingQueue<>(QUEUE);
    private final RateLimiter shares = new RateLimiter(() -> System.nanoTime() / 60);
    final @Nullable Thread writer;
    private volatile boolean closed;

    private AuditLog(@Nullable Path file, String nodeId, Counter dropped) {
        this.nodeId = nodeId;
        this.dropped = dropped;
        this.writer =
                file == null ? null : Thread.ofPlatform().daemon().name("audit").start(() -> run(file));
    }

    static AuditLog start(Path file, String nodeId, Counter dropped) throws IOException {
        try {
            open(file).close();
        } catch (IOException e) {
            throw new IOException(
                    "audit.file cannot be written: " + e + "; name a file in a directory that this user may write to",
                    e);
        }
        return new AuditLog(file, nodeId, dropped);
    }

    public boolean isOn() {
        return writer != null;
    }

    /** Notes an attempt to change a log, with the request's other fields and its outcome. */
    public void changed(Principal who, String from, String call, String log, String request, String outcome) {
        add(
                who,
                "change",
                "who",
                who.toString(),
                "from",
                from,
                "call",
                call,
                "log",
                log,
                "request",
                request,
                "outcome",
                outcome);
    }

    void refused(String from, String call, AccessRefusedException refusal) {
        if (writer == null) {
            return;
        }
        String who = refusal.who().map(Principal::toString).orElse("");
        synchronized (refusals) {
            if (refusals.waitNanos(who + from, REFUSALS_OF_ONE) > 0 || refusals.waitNanos(this, REFUSALS_OF_ALL) > 0) {
                dropped.inc();
                return;
            }
            refusals.spend(who + from, REFUSALS_OF_ONE, 1);
            refusals.spend(this, REFUSALS_OF_ALL, 1);
        }
        add(
                refusals,
                "refusal",
                "who",
                who,
                "from",
                from,
                "call",
                call,
                "reason",
                String.valueOf(refusal.getMessage()));
    }

    void reloaded(String what, String outcome) {
        add(this, "reload", "what", what, "outcome", outcome);
    }

    /** Notes that the node has closed a connection whose credentials were once valid. */
    void dismissed(Principal who, String from, String reason) {
        add(who, "close", "who", who.toString(), "from", from, "reason", reason);
    }

    /** @param source whose share the line counts against */
    private void add(Object source, String kind, String... fields) {
        if (writer == null) {
            return;
        }
        List<String> cut = Arrays.stream(fields)
                .map(text -> text.substring(0, Math.min(text.length(), MOST_CHARS)))
                .toList();
        if (!(fitsShare(source, cut) ? queue : excess).offer(new Event(Instant.now(), kind, cut))) {
            dropped.inc();
        }
    }

    private synchronized boolean fitsShare(Object source, List<String> fields) {
        if (shares.waitNanos(source, SHARE_BYTES) > 0) {
            return false;
        }
        // JSON takes six bytes for a character outside ASCII.
        shares.spend(
                source,
                SHARE_BYTES,
                LINE_BYTES
                        + fields.stream()
                                .flatMapToInt(String::chars)
                                .map(c -> c > '~' ? 6 : 1)
                                .sum());
        return true;
    }

    private void run(Path file) {
        long reported = 0;
        boolean failing = false;
        boolean last;
        do {
            last = closed;
            List<Event> events = new ArrayList<>();
            List<Event> more = new ArrayList<>();
            int unwritten = queue.drainTo(events) + excess.drainTo(more);
            long missing = dropped.getCount() - reported;
            if (missing > 0) {
                events.add(new Event(Instant.now(), "dropped", List.of("count", Long.toString(missing))));
            }
            try {
                if (!events.isEmpty()) {
                    write(file, events, failing);
                }
                reported += missing;
                unwritten = more.size();
                if (!more.isEmpty()) {
                    write(Path.of(file + ".excess"), more, failing);
                }
                failing = false;
            } catch (IOException | RuntimeException | Error e) {
                dropped.inc(unwritten);
                if (!failing) {
                    LOG.error("node={}: cannot write the audit log {}: {}", nodeId, file, e.toString());
                }
                failing = true;
            }
            if (!closed) {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(250));
            }
        } while (!last);
    }

    /** Opens the file each time, so that another program may move it away. */
    private void write(Path file, List<Event> events, boolean afterFailure) throws IOException {
        if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS) && Files.size(file) >= FILE_BYTES) {
            for (int age = OLD_FILES - 1; age >= 0; age--) {
                Path older = age == 0 ? file : Path.of(file + "." + age);
                if (Files.exists(older)) {
                    Files.move(older, Path.of(file + "." + (age + 1)), StandardCopyOption.REPLACE_EXISTING);
                }
            }
        }
        try (OutputStream out = open(file);
                JsonGenerator json = JSON.createGenerator(out).setRootValueSeparator(null)) {
            json.writeRaw(afterFailure ? "\n" : ""); // the last line may be incomplete
            for (Event event : events) {
                json.writeStartObject();
                json.writeStringField(
                        "time", event.time.truncatedTo(ChronoUnit.MILLIS).toString());
                json.writeStringField("node", nodeId);
                json.writeStringField("event", event.kind);
                for (int i = 0; i < event.fields.size(); i += 2) {
                    json.writeStringField(event.fields.get(i), event.fields.get(i + 1));
                }
                json.writeEndObject();
                json.writeRaw('\n');
            }
        }
    }

    private static OutputStream open(Path file) throws IOException {
        return Channels.newOutputStream(Files.newByteChannel(
                file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.APPEND), OwnerOnly.file(file)));
    }

    /** Waits a second at most for the last lines. */
    @Override
    public void close() {
        closed = true;
        if (writer != null) {
            LockSupport.unpark(writer);
            try {
                boolean _ = writer.join(Duration.ofSeconds(1));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
