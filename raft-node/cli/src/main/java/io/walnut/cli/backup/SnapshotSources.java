package io.walnut.cli.backup;

import com.google.common.base.Throwables;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.node.explain.MemberSurvey;
import io.walnut.node.grpc.admin.RemoteSnapshot;
import io.walnut.text.Printable;
import io.walnut.wal.WalCorruptException;
import io.walnut.wal.WalException;
import java.io.IOException;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Chooses the nodes that a command asks for a snapshot. A mixin. */
public final class SnapshotSources {
    @Option(
            names = "--node",
            paramLabel = "NODE",
            description = "Ask only this node, named by its id or its client address.")
    @Nullable
    String node;

    @Spec(Spec.Target.MIXEE)
    CommandSpec spec;

    /** Work that fails with a {@link WalnutException}, a {@link WalException} or a missing entry if another node may do. */
    @FunctionalInterface
    public interface Work<T> {
        T with(RemoteSnapshot snapshot) throws IOException, InterruptedException;
    }

    public record Source(String id, String address) {}

    /** Returns the preferred node first, then the other followers, the leader, which has the most to do, and the distant standbys. */
    public List<Source> list(Walnut walnut, String endpoints, String preferred) {
        if (node != null && node.contains(":")) {
            return List.of(new Source(node, node));
        }
        ClusterStatus status = MemberSurvey.currentStatus(walnut, endpoints);
        List<Source> found = status.members().stream()
                .filter(member -> node == null || node.equals(member.id()))
                .sorted(Comparator.comparing(
                                (ClusterStatus.Member member) -> !member.id().equals(preferred))
                        .thenComparing(member -> member.role().equals("standby"))
                        .thenComparing(member -> member.id().equals(status.leaderId())))
                .map(member -> new Source(member.id(), member.clientAddress()))
                .toList();
        if (found.isEmpty()) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--node is " + node + "; expected one of "
                            + status.members().stream()
                                    .map(ClusterStatus.Member::id)
                                    .toList());
        }
        return found;
    }

    /** Does the work with the snapshot of the first node with which it succeeds. If there is none, damage is the failure that counts. */
    public <T> T withSnapshot(Walnut walnut, String endpoints, String preferred, boolean allowStale, Work<T> work)
            throws IOException, InterruptedException {
        Exception damage = null;
        for (Iterator<Source> sources = list(walnut, endpoints, preferred).iterator(); ; ) {
            Source source = sources.next();
            try (RemoteSnapshot snapshot = new RemoteSnapshot(walnut.admin(), source.address, allowStale)) {
                return work.with(snapshot);
            } catch (WalnutException | WalException | BackupEntries.MissingEntryException e) {
                if (Thread.currentThread().isInterrupted() || (!sources.hasNext() && damage == null)) {
                    throw e;
                }
                spec.commandLine()
                        .getErr()
                        .println(Printable.of("walnut: skipping node " + source.id + ": " + e.getMessage()));
                damage = isDamage(e) ? e : damage;
            }
            if (!sources.hasNext() && damage != null) {
                Throwables.throwIfUnchecked(damage);
                throw (IOException) damage;
            }
        }
    }

    private static boolean isDamage(Exception failure) {
        return failure instanceof WalCorruptException || failure instanceof WalnutException.ChecksumMismatch;
    }
}
