package io.walnut.node.raft.bootstrap;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.RaftDirectories;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.members.Member;
import io.walnut.node.raft.state.ApplyFailedException;
import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.raft.vote.TakeoverMark;
import io.walnut.node.raft.vote.VoteStore;
import io.walnut.node.security.OwnerOnly;
import io.walnut.wal.logs.archive.Pack;
import java.io.Closeable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Turns a stopped standby into the only member of a new cluster. The new Raft group is built beside the old one, from hard links, and is
 * verified. One rename then decides the takeover:
 *
 * <pre>
 *   raft/ holds                  a node                  another takeover
 *   OLD, taking-over/NEW         starts as the standby   begins again
 *   OLD, NEW                     refuses to start        finishes
 *   NEW, taking-over/OLD         starts as the new one   finishes
 * </pre>
 *
 * The caller must hold the lock of the data directory. Not thread-safe.
 */
public final class Takeover {
    private static final String SCRATCH = "taking-over";

    /** The configuration stays in the new group's directory until the takeover is decided. */
    private static final String PENDING_CONFIG = "takeover.yaml";

    /** The new group, and how far the standby had come. */
    public record Outcome(UUID group, TakeoverMark mark) {}

    /** The options of the new cluster's member, and the text of its configuration file. */
    public record FirstMember(RaftOptions options, String config) {}

    /** Configures the new cluster. */
    @FunctionalInterface
    public interface Configurer {
        /**
         * Returns the member of the new group.
         *
         * @param standby the node as the old cluster knew it, if its log says so
         * @param directory the directory for {@link RaftOptions#directory}
         */
        FirstMember configure(UUID group, Optional<Member> standby, Path directory) throws IOException;
    }

    private final RaftOptions standby;
    private final Path configFile;
    private final Configurer configurer;
    private final Path raft;
    private final Path scratch;
    private boolean allowDamage;
    private @Nullable Outcome outcome;

    /** @param configFile where to put the configuration of the new cluster's member */
    public Takeover(RaftOptions standby, Path configFile, Configurer configurer) {
        this.standby = standby;
        this.configFile = configFile;
        this.configurer = configurer;
        this.raft = standby.directory();
        this.scratch = raft.resolve(SCRATCH);
    }

    /** Lets the takeover succeed although some records of the snapshot cannot be repaired. */
    public void allowDamage() {
        allowDamage = true;
    }

    /** Returns the directory with the standby's files that may have more than the new cluster. Available after the last step. */
    public Optional<Path> keptFiles() {
        return Optional.of(raft.resolve(outcome().group.toString(), StandbyLog.KEPT))
                .filter(Files::exists);
    }

    /** Returns what to do, in order. After an earlier takeover, complete or not, the steps do only what is left. */
    public List<Promotion.Step> steps() {
        return List.of(
                this::prepare,
                () -> moveIfPresent(outcome().group, scratch, raft),
                this::publishConfig,
                () -> moveIfPresent(outcome().mark.oldGroup(), raft, scratch),
                () -> DurableFiles.deleteTree(scratch));
    }

    /** Available after the first step. */
    public Outcome outcome() {
        return Objects.requireNonNull(outcome);
    }

    private void prepare() throws IOException {
        DurableFiles.deleteTree(scratch);
        List<UUID> groups = RaftDirectories.in(raft);
        for (UUID group : groups) {
            Optional<TakeoverMark> mark = TakeoverMark.read(raft.resolve(group.toString()))
                    .filter(found -> found.oldGroup().equals(standby.groupId()) || groups.contains(found.oldGroup()));
            if (mark.isPresent()) {
                outcome = new Outcome(group, mark.get());
                return;
            }
        }
        if (!groups.equals(List.of(standby.groupId()))) {
            throw new IOException(raft + " holds the groups " + groups + ", expected " + standby.groupId()
                    + "; give this command the configuration with which the standby ran");
        }
        VoteStore.requireOwner(standby.groupDirectory(), standby.groupId(), standby.nodeId());
        try (StandbyLog log = new StandbyLog(standby)) {
            Optional<Member> self = log.self();
            outcome = self.filter(Member::votes).isPresent() ? earlierOutcome() : buildOrSkip(log, self);
        } catch (IOException | RuntimeException e) {
            // The links would keep the space of segments that the standby deletes later.
            try (Closeable _ = () -> DurableFiles.deleteTree(scratch)) {
                throw e;
            }
        }
    }

    /** The command may be repeated with the configuration that it has written. */
    private Outcome earlierOutcome() throws IOException {
        return TakeoverMark.read(standby.groupDirectory())
                .map(mark -> new Outcome(standby.groupId(), mark))
                .orElseThrow(
                        () -> new IOException(
                                "node " + standby.nodeId() + " is a voter, expected a standby;"
                                        + " if its cluster has lost its majority for good, start it and run 'walnut backup create --allow-stale' and 'walnut restore'"));
    }

    /** An entry is skipped only after it has thrown, so a wrong number in {@code raft.skip-entry} drops nothing. */
    private Outcome buildOrSkip(StandbyLog log, Optional<Member> self) throws IOException {
        try {
            return build(log, self);
        } catch (ApplyFailedException e) {
            log.skipOnRequest(e);
            DurableFiles.deleteTree(scratch);
            return build(log, self);
        }
    }

    private Outcome build(StandbyLog log, Optional<Member> self) throws IOException {
        if (log.lastIndex() < 0) {
            throw new IOException("node " + standby.nodeId()
                    + " has received neither an entry nor a complete snapshot; restore a backup instead");
        }
        UUID group = RaftGroupKind.newPromotedId();
        FirstMember first = configurer.configure(group, self, scratch);
        Path directory = first.options.groupDirectory();
        TakeoverMark mark;
        try (RestoredMember member = new RestoredMember(first.options)) {
            log.copyTo(member, directory, allowDamage);
            List<Pack> packs = member.neededPacks();
            mark = new TakeoverMark(
                    standby.groupId(),
                    member.index(),
                    member.state().timeMs(),
                    member.state().logs().namedLogs(),
                    packs.size(),
                    packs.stream().mapToLong(Pack::bytes).sum(),
                    packs.stream()
                            .map(Pack::history)
                            .distinct()
                            .map(Pack::prefix)
                            .toList());
            member.finish();
        }
        mark.write(directory);
        DurableFiles.replace(directory.resolve(PENDING_CONFIG), StandardCharsets.UTF_8.encode(first.config));
        OwnerOnly.restrictTree(scratch);
        DurableFiles.syncTree(scratch);
        return new Outcome(group, mark);
    }

    private void publishConfig() throws IOException {
        Path pending = raft.resolve(outcome().group.toString()).resolve(PENDING_CONFIG);
        if (Files.exists(pending)) {
            DurableFiles.replaceWithCopy(configFile, pending);
            Files.delete(pending);
        }
    }

    private void moveIfPresent(UUID group, Path from, Path to) throws IOException {
        String name = group.toString();
        if (Files.exists(from.resolve(name))) {
            Files.move(from.resolve(name), Files.createDirectories(to).resolve(name), StandardCopyOption.ATOMIC_MOVE);
            DurableFiles.syncDirectory(scratch);
        }
        DurableFiles.syncDirectory(raft); // an earlier attempt may have ended before its sync
    }
}
