package io.walnut.node.raft.health;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This member's copy of the cluster's alarms. The leader changes its own and sends it to the others. Thread-safe.
 *
 * <p>Alarms are replicated outside the log, because they matter most when the log cannot commit, and on full disks their entries
 * would use the space that a trim needs. Each member reports its health and a hash of its copy in its answers to heartbeats. The
 * leader sends the whole list to each member whose hash differs. It also sends the list to a member that does not answer
 * heartbeats, which then reports its health in a reply that a hanging disk cannot block. A new leader continues from its own
 * copy, so an alarm keeps its start time and stays cleared.
 *
 * <p>The list is in memory only. After a restart of all members, alarms are raised again with new times, including those that
 * were cleared. A change in the last second before a leader fails can also be lost.
 */
public final class AlarmBoard {
    private static final Logger LOG = LoggerFactory.getLogger(AlarmBoard.class);

    private final String nodeId;
    private volatile List<Alarm> alarms = List.of();
    private volatile int hash = Arrays.hashCode(new byte[0]);

    public AlarmBoard(String nodeId) {
        this.nodeId = nodeId;
    }

    /** Sorted by node and kind. */
    public List<Alarm> all() {
        return alarms;
    }

    public List<Alarm> active() {
        return alarms.stream().filter(alarm -> !alarm.cleared()).toList();
    }

    boolean has(String node, Alarm.Kind kind) {
        return (causesOf(node) & kind.bit()) != 0;
    }

    int causesOf(String node) {
        int bits = 0;
        for (Alarm alarm : alarms) {
            bits |= alarm.node().equals(node) ? alarm.kind().bit() : 0;
        }
        return bits;
    }

    /** Returns a hash of the alarms, by which the leader detects an outdated copy. */
    public int hash() {
        return hash;
    }

    /** Raises and ends alarms. {@code causes} has the {@linkplain Alarm.Kind#bit bits} of all members. */
    public synchronized void update(Map<String, Integer> causes, long nowMs) {
        List<Alarm> next = new ArrayList<>();
        new TreeMap<>(causes).forEach((node, bits) -> {
            for (Alarm.Kind kind : Alarm.Kind.values()) {
                if ((bits & kind.bit()) != 0) {
                    next.add(alarms.stream()
                            .filter(old -> old.is(node, kind))
                            .findFirst()
                            .orElse(new Alarm(node, kind, nowMs, false)));
                }
            }
        });
        set(next);
    }

    /** Updates only this member's alarms, and keeps those of the others. Used while there is no leader. */
    public synchronized void updateOwn(int bits, long nowMs) {
        Map<String, Integer> causes = new TreeMap<>();
        alarms.forEach(alarm -> causes.put(alarm.node(), causesOf(alarm.node())));
        causes.put(nodeId, bits);
        update(causes, nowMs);
    }

    /** Silences an alarm until its cause has ended. */
    public synchronized void clear(String node, Alarm.Kind kind) {
        set(alarms.stream()
                .map(alarm -> alarm.is(node, kind) ? new Alarm(node, kind, alarm.sinceMs(), true) : alarm)
                .toList());
    }

    private void set(List<Alarm> next) {
        List<Alarm> before = alarms;
        if (next.equals(before)) {
            return;
        }
        for (Alarm alarm : next) {
            if (!has(alarm.node(), alarm.kind())) {
                LOG.info(
                        "node={} alarm={} member={}: {}",
                        nodeId,
                        alarm.kind(),
                        alarm.node(),
                        alarm.kind().advice());
            }
        }
        alarms = List.copyOf(next);
        hash = Arrays.hashCode(encode());
        for (Alarm alarm : before) {
            if (!has(alarm.node(), alarm.kind())) {
                LOG.info("node={} alarm={} member={}: ended", nodeId, alarm.kind(), alarm.node());
            }
        }
    }

    public byte[] encode() {
        var bytes = new ByteArrayOutputStream();
        try (var out = new DataOutputStream(bytes)) {
            for (Alarm alarm : alarms) {
                out.writeUTF(alarm.node());
                out.writeUTF(alarm.kind().toString());
                out.writeLong(alarm.sinceMs());
                out.writeBoolean(alarm.cleared());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Replaces this copy with the leader's, without the kinds that only a newer version knows. */
    public synchronized void adopt(byte[] bytes) throws IOException {
        List<Alarm> next = new ArrayList<>();
        var in = new DataInputStream(new ByteArrayInputStream(bytes));
        while (in.available() > 0) {
            String node = in.readUTF();
            Optional<Alarm.Kind> kind = Alarm.Kind.named(in.readUTF());
            long sinceMs = in.readLong();
            boolean cleared = in.readBoolean();
            kind.ifPresent(known -> next.add(new Alarm(node, known, sinceMs, cleared)));
        }
        set(next);
        hash = Arrays.hashCode(bytes);
    }
}
