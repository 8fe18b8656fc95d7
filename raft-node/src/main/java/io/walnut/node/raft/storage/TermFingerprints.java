package io.walnut.node.raft.storage;

import com.google.common.collect.ImmutableList;
import com.google.common.primitives.Longs;
import io.walnut.node.raft.vote.TermFingerprint;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.zip.CRC32C;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/**
 * The fingerprints of the latest terms whose first entries this member has applied, or has got in a snapshot. Stored in the file {@code fingerprints}, which may
 * be missing or incomplete. One thread at a time reports the applied entries; the other methods are thread-safe.
 */
public final class TermFingerprints {
    public static final int MAX_TERMS = 256;

    private final ProgressFile file;
    private final NavigableMap<Long, TermFingerprint> byTerm = new ConcurrentSkipListMap<>();

    /** The latest fingerprint, while it has room for further entries. */
    private volatile @Nullable TermFingerprint growing;

    /** The entry that must be reported next for {@link #growing} to grow. Owned by the reporting thread. */
    private long nextIndex;

    /** What the file has. Guarded by this. */
    private List<TermFingerprint> stored = List.of();

    TermFingerprints(Path groupDirectory) {
        this.file = new ProgressFile(groupDirectory.resolve("fingerprints"));
    }

    /** Reads the file, without the terms that an operator has cut off the log. */
    synchronized void open(long logEnd) {
        stored = TermFingerprint.decode(Longs.asList(file.read()));
        stored.stream().filter(each -> each.firstIndex() < logEnd).forEach(this::put);
    }

    /** Forgets all terms, also in the file. Call this before installing a snapshot, which may come from another history. */
    public void clear() {
        growing = null;
        byTerm.clear();
        store();
    }

    /** Records an entry without a command, which may begin a term. */
    void applied(TermIndex previous, TermIndex next) {
        if (previous.getTerm() < next.getTerm() && previous.getIndex() + 1 == next.getIndex()) {
            put(new TermFingerprint(next.getTerm(), next.getIndex(), List.of()));
        }
        applied(next.getTerm(), next.getIndex(), ByteBuffer.allocate(0), _ -> false);
    }

    /**
     * Leaves the position of the buffer as it is.
     *
     * @param hasTime whether a command has the leader's time. The last checksum waits for one that does
     */
    public void applied(long term, long index, ByteBuffer command, Predicate<ByteBuffer> hasTime) {
        TermFingerprint known = growing;
        if (known != null && known.term() == term && nextIndex == index) {
            if (known.checksums().size() == TermFingerprint.MAX_CHECKSUMS - 1 && !hasTime.test(command)) {
                nextIndex++;
                return;
            }
            var crc = new CRC32C();
            crc.update(command.duplicate());
            put(new TermFingerprint(
                    term,
                    known.firstIndex(),
                    ImmutableList.<Long>builder()
                            .addAll(known.checksums())
                            .add(crc.getValue())
                            .build()));
        }
    }

    private void put(TermFingerprint fingerprint) {
        byTerm.put(fingerprint.term(), fingerprint);
        forgetOldest();
        nextIndex = fingerprint.firstIndex() + fingerprint.checksums().size();
        growing = fingerprint.checksums().size() < TermFingerprint.MAX_CHECKSUMS ? fingerprint : null;
    }

    /**
     * Takes over a leader's fingerprint of entries that this member has committed. That is how it learns of the terms that began within a
     * snapshot. What it applies itself takes precedence.
     */
    public void adopt(TermFingerprint leaders) {
        byTerm.merge(
                leaders.term(),
                leaders,
                (own, _) -> own.checksums().size() < leaders.checksums().size() && !own.contradicts(leaders)
                        ? leaders
                        : own);
        forgetOldest();
    }

    private void forgetOldest() {
        if (byTerm.size() > MAX_TERMS) {
            byTerm.pollFirstEntry();
        }
    }

    /** Returns null if this member has neither seen the term begin nor adopted it, or has forgotten it. */
    public @Nullable TermFingerprint of(long term) {
        return byTerm.get(term);
    }

    /** Returns the fingerprints of up to {@code count} of the latest terms, in ascending order. */
    List<TermFingerprint> latest(int count) {
        return byTerm.descendingMap().values().stream().limit(count).toList().reversed();
    }

    /** Writes the file if a fingerprint has changed. */
    synchronized void store() {
        List<TermFingerprint> all = latest(MAX_TERMS);
        if (!all.equals(stored)) {
            file.write(TermFingerprint.encode(all));
            stored = all;
        }
    }
}
