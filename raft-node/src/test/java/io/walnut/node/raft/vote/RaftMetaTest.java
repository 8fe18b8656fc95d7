package io.walnut.node.raft.vote;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.raft.LoopbackCluster;
import io.walnut.node.raft.vote.StartRefusedException.Reason;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftMetaTest {
    @TempDir
    Path directory;

    private LoopbackCluster cluster;
    private Path meta;
    private byte[] vote;

    @BeforeEach
    void aStoppedMember() throws IOException {
        cluster = LoopbackCluster.started(directory, 1);
        cluster.submit("x");
        cluster.stop("n1");
        meta = cluster.groupDirectory("n1").resolve("current").resolve("raft-meta");
        vote = Files.readAllBytes(meta);
    }

    @AfterEach
    void stop() throws IOException {
        cluster.close();
    }

    @Test
    void aLostOrDamagedVoteIsWrittenAgainFromItsCopy() throws IOException {
        for (String damaged : new String[] {"", "#\nter", "term=x\nvotedFor=n1", "term=1", "term=\\u00zz"}) {
            Files.writeString(meta, damaged);
            startsWithItsVote();
        }
        Files.write(meta, new byte[] {(byte) 0xff, 0, (byte) 0x80});
        startsWithItsVote();
        Files.delete(meta);
        startsWithItsVote();
    }

    private void startsWithItsVote() throws IOException {
        long before = cluster.state("n1").texts().size();
        RaftMeta.prepare(cluster.groupDirectory("n1"), LoopbackCluster.GROUP, "n1");
        assertThat(withoutDate(Files.readAllBytes(meta))).isEqualTo(withoutDate(vote));
        cluster.start("n1");
        cluster.submit("more");
        assertThat(cluster.state("n1").texts()).hasSizeGreaterThan((int) before);
        cluster.stop("n1");
        vote = Files.readAllBytes(meta);
    }

    private static String withoutDate(byte[] properties) {
        return String.join(
                "\n",
                new String(properties, ISO_8859_1)
                        .lines()
                        .filter(line -> !line.startsWith("#"))
                        .sorted()
                        .toList());
    }

    @Test
    void withoutTheCopyTheStartIsRefusedWithWhatToDo() throws IOException {
        Files.delete(cluster.groupDirectory("n1").resolve(VoteStore.FILE_NAME));
        Files.writeString(meta, "");
        assertThatThrownBy(() -> cluster.start("n1"))
                .isInstanceOfSatisfying(
                        StartRefusedException.class, e -> assertThat(e.reason()).isEqualTo(Reason.VOTE_LOST))
                .hasMessageContaining("Lost disks");
    }

    @Test
    void aDamagedConfigurationIsTakenFromTheLog() throws IOException {
        Path configuration = meta.resolveSibling("raft-meta.conf");
        String good = Files.readString(configuration, ISO_8859_1);
        assertThat(good).contains("127.0.0.1");
        Files.writeString(configuration, good.replace("127.0.0.1", "127.0.0.9"), ISO_8859_1);
        cluster.start("n1");
        cluster.submit("more");
        assertThat(cluster.state("n1").texts()).containsExactly("x", "more");
    }

    @Test
    void aMemberLeadsAlthoughItCannotWriteTheFileOfTheConfiguration() throws IOException {
        Files.createDirectories(meta.resolveSibling("raft-meta.conf.tmp").resolve("obstacle"));
        cluster.start("n1");
        cluster.submit("more");
        assertThat(cluster.state("n1").texts()).containsExactly("x", "more");
        assertThat(meta.resolveSibling("raft-meta.conf")).doesNotExist();
    }

    @Test
    void aNewerFormatIsRefusedAsNewerAndLeftAsItIs() throws IOException {
        for (String name : List.of(LostEntryDetector.FILE_NAME, VoteStore.FILE_NAME)) {
            Path file = cluster.groupDirectory("n1").resolve(name);
            byte[] newer = Files.readAllBytes(file);
            newer[7] = '3';
            CRC32C crc = new CRC32C();
            crc.update(newer, 4, newer.length - 4);
            ByteBuffer.wrap(newer).order(ByteOrder.LITTLE_ENDIAN).putInt((int) crc.getValue());
            Files.write(file, newer);

            assertThatThrownBy(() -> cluster.start("n1"))
                    .hasMessageContaining(name + ": found the newer format 3, expected "
                            + (name.equals(VoteStore.FILE_NAME) ? 2 : 1));
            assertThat(file).hasBinaryContent(newer);
        }
    }
}
