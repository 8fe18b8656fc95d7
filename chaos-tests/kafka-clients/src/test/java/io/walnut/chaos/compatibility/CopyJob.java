package io.walnut.chaos.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The task of a client library: create the target topic, join the group, copy the records after the group's offsets from the source
 * topic, and commit. A client that gets a transactional id writes the copy twice, and aborts the first one.
 */
record CopyJob(KafkaProbe kafka, String group) {
    /** The group's offsets lie inside the first batches. */
    private static final int CONSUMED = 30;

    static final List<TopicEntry> EXPECTED = TopicEntry.samples(CONSUMED, 600);

    /** Writes the source topic. It has compressed and uncompressed batches, and a gap between them. */
    static CopyJob prepare(KafkaProbe kafka, String group) throws Exception {
        var job = new CopyJob(kafka, group);
        kafka.create(job.source(), Map.of());
        kafka.write(job.source(), TopicEntry.samples(0, 300), Map.of("compression.type", "gzip"));
        kafka.writeAndAbort(job.source(), TopicEntry.samples(1000, 1030));
        kafka.write(job.source(), TopicEntry.samples(300, 600), Map.of());
        kafka.commit(group, job.source(), CONSUMED / TopicEntry.PARTITIONS);
        return job;
    }

    public String source() {
        return group + "-source";
    }

    String target() {
        return group + "-target";
    }

    /** Runs a program with the arguments {@code SERVERS GROUP SOURCE TARGET COUNT [TRANSACTIONAL_ID]}, and checks the result. */
    void run(List<String> program, boolean transactional) throws Exception {
        ChildProcess.run(group, program, arguments(transactional));
        verify();
    }

    String[] arguments(boolean transactional) {
        return Stream.concat(
                        Stream.of(kafka.servers(), group, source(), target(), Integer.toString(EXPECTED.size())),
                        transactional ? Stream.of(group) : Stream.empty())
                .toArray(String[]::new);
    }

    void verify() throws Exception {
        assertThat(kafka.read(target())).containsExactlyElementsOf(EXPECTED);
        verifyOffsets();
    }

    void verifyOffsets() throws Exception {
        assertThat(kafka.committedOffsets(group)).isEqualTo(kafka.endOffsets(source()));
    }
}
