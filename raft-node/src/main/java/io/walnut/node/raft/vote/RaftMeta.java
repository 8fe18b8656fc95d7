package io.walnut.node.raft.vote;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.node.files.DurableFiles;
import io.walnut.node.raft.vote.StartRefusedException.Reason;
import java.io.IOException;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Properties;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares the files in {@code current/} that Ratis reads before it calls any of our code. If they are damaged, Ratis fails with
 * an exception that does not name the problem.
 *
 * <ul>
 *   <li>{@code raft-meta}, the term and vote, is restored from our copy ({@link VoteFile}) if it is missing or cannot be read.
 *       Each vote is written to our copy first, so the copy is never older than a vote that was given.
 *   <li>{@code raft-meta.conf}, the configuration, is deleted. The log and its snapshots have it, with a checksum.
 * </ul>
 */
public final class RaftMeta {
    private static final Logger LOG = LoggerFactory.getLogger(RaftMeta.class);
    private static final String TERM = "term";
    private static final String VOTED_FOR = "votedFor";

    private RaftMeta() {}

    /**
     * Restores {@code raft-meta} if necessary. To be called before Ratis opens the directory.
     *
     * @throws StartRefusedException if neither copy of the term and vote can be read, or ours belongs to another member
     */
    public static void prepare(Path groupDirectory, UUID groupId, String peerId) throws IOException {
        Path current = groupDirectory.resolve("current");
        if (isEmpty(current)) {
            return; // a new member, or an emptied directory, which VoteStore refuses
        }
        Path meta = current.resolve("raft-meta");
        Optional<String> problem = problem(meta);
        if (problem.isPresent()) {
            restore(
                    meta,
                    problem.get(),
                    VoteStore.readCopy(groupDirectory.resolve(VoteStore.FILE_NAME)),
                    groupId,
                    peerId);
        }
        Files.deleteIfExists(current.resolve("raft-meta.conf"));
    }

    private static boolean isEmpty(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return true;
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.findAny().isEmpty();
        }
    }

    private static Optional<String> problem(Path meta) {
        if (!Files.exists(meta)) {
            return Optional.of("is missing");
        }
        Properties properties = new Properties();
        try (Reader reader = Files.newBufferedReader(meta)) {
            properties.load(reader);
            Long.parseLong(properties.getProperty(TERM, ""));
            return properties.getProperty(VOTED_FOR) == null ? Optional.of("names no vote") : Optional.empty();
        } catch (IOException | IllegalArgumentException e) {
            return Optional.of("cannot be read (" + e + ")");
        }
    }

    private static void restore(Path meta, String problem, @Nullable VoteFile copy, UUID groupId, String peerId)
            throws IOException {
        if (copy == null) {
            throw new StartRefusedException(
                    Reason.VOTE_LOST,
                    meta,
                    "the term and vote are lost: this file " + problem + ", and its copy 'votes' is missing");
        }
        if (!copy.groupId().equals(groupId) || !copy.peerId().equals(peerId)) {
            throw VoteStore.foreign(meta, copy, groupId, peerId);
        }
        Properties vote = new Properties();
        vote.setProperty(TERM, Long.toString(copy.current().term()));
        vote.setProperty(VOTED_FOR, copy.current().votedFor());
        StringWriter text = new StringWriter();
        vote.store(text, null);
        DurableFiles.replace(meta, UTF_8.encode(text.toString()));
        LOG.warn("{} {}; restored it from its copy 'votes': {}", meta, problem, copy.current());
    }
}
