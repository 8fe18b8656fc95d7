package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.state.LogsState;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.machine.IndexMaintenance;
import io.walnut.wal.logs.machine.IndexPage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.function.IntConsumer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies the index files. A file that cannot be repaired from its copy is rebuilt from the other members.
 * A request is an {@link
 * IndexPage.Request} followed by the id of the history, and the answer is an {@link IndexPage}. Not thread-safe.
 *
 * <p>A page has up to 16,384 batches. A member refuses a request if it holds another history, has not applied the range, or cannot read
 * the batches at that position; the next member is then asked. The answering member may already have trimmed some batches. The new file
 * is therefore used only after this member has applied as many entries, and only if it leaves no hole in the live offsets of any log.
 *
 * <p>While a file is lost, the node neither cleans nor repairs the segments whose live entries it cannot determine. If the file is
 * missing, or a trim or compaction has removed some of its batches, the node may be unable to take snapshots.
 */
final class IndexRepair implements Job {
    /** The name of the request, with its version. */
    static final String NAME = "batches-1";

    private static final Logger LOG = LoggerFactory.getLogger(IndexRepair.class);
    private static final Duration CATCH_UP = Duration.ofSeconds(10);
    private static final Duration POLL = Duration.ofMillis(10);
    private static final Duration FIRST_RETRY = Duration.ofSeconds(1);
    private static final Duration LONGEST_RETRY = Duration.ofSeconds(30);

    /** An attempt may write most of a large file before it fails, so the next one waits at least this many times as long. */
    private static final int PAUSE_FACTOR = 9;

    private sealed interface State {}

    /** No attempt has failed, so a lost file is rebuilt at once. */
    private record Ready() implements State {}

    /** The last attempt could not rebuild these files. */
    private record Retrying(List<String> files, long pauseNanos, long at) implements State {}

    private final MemberStore store;
    private final OtherMembers others;
    private final JobClock clock;
    private final SnapshotJob snapshots;
    private final Runnable onRebuilt;
    private final Queue<String> unverified = new ArrayDeque<>();

    private State state = new Ready();
    private int attempts;

    IndexRepair(MemberStore store, OtherMembers others, JobClock clock, SnapshotJob snapshots, Runnable onRebuilt) {
        this.store = store;
        this.others = others;
        this.clock = clock;
        this.snapshots = snapshots;
        this.onRebuilt = onRebuilt;
    }

    @Override
    public void step(long now) throws IOException {
        String suspect = store.snapshots().takeSuspectedIndexFile().orElse(null);
        if (suspect != null) { // a follower waits for it
            verify(suspect, _ -> {});
            snapshots.filesChanged();
        }
        List<String> lost = files(store).map(IndexMaintenance::lostFiles).orElse(List.of());
        if (!(state instanceof Retrying retry && retry.files.containsAll(lost) && now < retry.at)) {
            rebuildLost();
        }
    }

    /** Returns the maintenance of the member's index files. Empty until the state has a version with index files. */
    static Optional<IndexMaintenance> files(MemberStore store) {
        return store.state() instanceof LogsState logs ? logs.maintenance() : Optional.empty();
    }

    /** Answers another member's request. */
    static ByteString answer(MemberStore store, ByteString bytes) throws IOException {
        ByteBuffer source = bytes.asReadOnlyByteBuffer();
        IndexPage.Request request;
        try {
            request = IndexPage.Request.decode(source);
        } catch (MalformedException e) {
            throw new IOException(e.getMessage(), e);
        }
        RepairResponse.requireHistory(
                store, StandardCharsets.UTF_8.decode(source).toString());
        long applied = store.applied();
        if (applied < request.toLsn() - 1 || !(store.state() instanceof LogsState logs)) {
            throw new IOException(
                    "this node has applied entry " + applied + ", expected at least " + (request.toLsn() - 1));
        }
        IndexPage page = IndexPage.read(logs.state(), request);
        if (!page.advances(request)) {
            throw new IOException("this node cannot read that part of its index either");
        }
        // A state that was loaded from a snapshot does not know its last command.
        long lastLsn = Math.max(page.lastLsn(), store.snapshotIndex());
        return ByteString.copyFrom(new IndexPage(page.entries(), page.next(), lastLsn).encode());
    }

    /** Selects all files for the following calls of {@link #verifyNext}. */
    void beginPass() {
        unverified.clear();
        files(store).ifPresent(files -> unverified.addAll(files.files()));
    }

    /** Verifies the next file of the pass, and returns whether more are left. */
    boolean verifyNext(IntConsumer pace) throws IOException {
        String name = unverified.poll();
        if (name != null) {
            verify(name, pace);
        }
        return !unverified.isEmpty();
    }

    /** Verifies a file and its copy, and repairs them from each other. */
    private void verify(String name, IntConsumer pace) throws IOException {
        IndexMaintenance files = files(store).orElse(null);
        if (files != null) {
            files.verify(name, pace);
            files.repairFromCopies();
            if (files.needsImage()) {
                store.snapshots().outdate(); // they name a lost layer
            }
        }
    }

    /** Tries to rebuild the lost files. */
    void rebuildLost() {
        IndexMaintenance files = files(store).orElse(null);
        List<String> lost = files == null ? List.of() : files.lostFiles();
        if (files == null || lost.isEmpty()) {
            return;
        }
        long begin = clock.now();
        List<String> left = new ArrayList<>();
        Members members = new Members();
        for (String name : lost) {
            try {
                files.rebuild(name, members);
                store.snapshots().outdate(); // they name the lost file
            } catch (IOException e) {
                left.add(name);
                LOG.warn(
                        "node={} cannot rebuild the index file {}: {}",
                        store.raft().id(),
                        name,
                        e.getMessage());
            }
        }
        long pause = state instanceof Retrying retry && retry.files.containsAll(lost)
                ? Math.min(2 * retry.pauseNanos, LONGEST_RETRY.toNanos())
                : FIRST_RETRY.toNanos();
        long end = clock.now();
        state = left.isEmpty()
                ? new Ready()
                : new Retrying(left, pause, end + Math.max(pause, PAUSE_FACTOR * (end - begin)));
        if (left.size() < lost.size()) {
            onRebuilt.run();
        }
    }

    /** The other members, for one attempt. */
    private final class Members implements IndexMaintenance.Replicas {
        private final List<String> ids = new ArrayList<>(others.ids());

        Members() {
            ids.removeAll(others.silent());
            Collections.rotate(ids, attempts++); // the answers of the first one may have been rejected last time
        }

        @Override
        public IndexPage read(IndexPage.Request request) throws IOException {
            List<String> refusals = new ArrayList<>();
            for (String id : List.copyOf(ids)) {
                try {
                    ByteString bytes = ByteString.copyFrom(request.encode())
                            .concat(ByteString.copyFromUtf8(store.history().get()));
                    return IndexPage.decode(others.call(id, NAME, bytes).asReadOnlyByteBuffer());
                } catch (IOException | MalformedException e) {
                    refusals.add(id + ": " + e.getMessage());
                    Collections.rotate(ids, -1); // the next page asks it last
                }
            }
            throw new IOException(
                    others.ids().isEmpty()
                            ? "there is no other member. " + IndexMaintenance.ADVICE
                            : "no running member supplies the batches; keep all members running " + refusals);
        }

        @Override
        public void awaitApplied(long lsn) throws IOException {
            long begin = clock.now();
            while (store.applied() < lsn) {
                if (clock.now() - begin > CATCH_UP.toNanos()) {
                    throw new IOException("this node has applied entry " + store.applied() + ", and needs entry " + lsn
                            + " to use the batches of another member");
                }
                clock.waitUntil(clock.now() + POLL.toNanos());
            }
        }
    }
}
