package io.walnut.node.raft;

import io.walnut.node.raft.vote.RaftGroupKind;
import io.walnut.node.raft.vote.StartRefusedException;
import io.walnut.node.raft.vote.TakeoverMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds the groups that have a directory, and refuses a start on the wrong one. */
public final class RaftDirectories {
    private static final Pattern GROUP_ID = Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");

    private RaftDirectories() {}

    /** Returns the ids of the groups in a directory, which may be missing. */
    public static List<UUID> in(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> children = Files.list(directory)) {
            return children.map(child -> child.getFileName().toString())
                    .filter(GROUP_ID.asMatchPredicate())
                    .map(UUID::fromString)
                    .toList();
        }
    }

    static void check(RaftOptions options) throws IOException {
        List<UUID> groups = in(options.directory());
        for (UUID existing : groups) {
            checkTakeover(options, existing, groups);
        }
        for (UUID existing : groups) {
            // Ratis would start every Raft group that it finds.
            if (!existing.equals(options.groupId())) {
                throw refusal(options, existing);
            }
        }
        // A member that is alone asks for no votes, so nothing else would keep it from leading.
        if (groups.isEmpty()
                && !options.seeds().joins()
                && options.peers().size() == 1
                && RaftGroupKind.of(options.groupId()) == RaftGroupKind.PROMOTED) {
            throw new IOException(
                    options.directory() + " holds no logs, but cluster.id is that of a promoted directory;"
                            + " set node.data-dir to that directory");
        }
    }

    private static void checkTakeover(RaftOptions options, UUID existing, List<UUID> groups) throws IOException {
        Optional<UUID> old = TakeoverMark.read(options.directory().resolve(existing.toString()))
                .map(TakeoverMark::oldGroup);
        if (old.filter(groups::contains).isPresent()) {
            throw new IOException(options.directory()
                    + " holds a standby whose takeover was interrupted; run 'walnut takeover' again");
        }
        if (old.filter(options.groupId()::equals).isPresent()) {
            throw new IOException(
                    options.directory() + " has taken over, and now belongs to cluster " + existing
                            + ", but cluster.id names the old cluster;"
                            + " start the node with the file that 'walnut takeover' has written, and do not override its cluster settings");
        }
    }

    private static IOException refusal(RaftOptions options, UUID existing) {
        Path directory = options.directory();
        return switch (RaftGroupKind.of(existing)) {
            case EMBEDDED ->
                new IOException(directory + " holds embedded logs, not those of a cluster; run 'walnut promote' first");
            case PROMOTING ->
                new IOException(directory + " holds logs whose promotion was interrupted; run 'walnut promote' again");
            case ORDINARY, PROMOTED ->
                RaftGroupKind.of(options.groupId()) == RaftGroupKind.EMBEDDED
                        ? new IOException(directory + " belongs to a member of a cluster and cannot be opened embedded;"
                                + " start it with 'walnut server' and use Walnut.connect")
                        : new StartRefusedException(
                                StartRefusedException.Reason.FOREIGN_DIRECTORY,
                                directory,
                                "holds the log of another cluster: found the group " + existing + ", expected "
                                        + options.groupId()
                                        + (RaftGroupKind.of(options.groupId()) == RaftGroupKind.PROMOTED
                                                ? ". After a takeover or a restore, a member of the old cluster can join only with an empty directory"
                                                : ""));
        };
    }
}
