package io.walnut.cli.interfaces;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.client.Job;
import io.walnut.client.JobQueue;
import io.walnut.client.LogAppend;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class LargeResultsTest {
    @Test
    void aFullTakeCanHaveResultsAsLargeAsAnAppend(@TempDir Path directory) throws Exception {
        try (var ports = new AllPorts(directory, 1)) {
            Walnut walnut = ports.java;
            walnut.createLog("jobs");
            walnut.createLog("results");
            walnut.append(
                    "jobs", Collections.nCopies(1000, Record.of(new byte[1])).toArray(Record[]::new));
            Record[] results =
                    Collections.nCopies(4, Record.of(new byte[(1 << 20) - 16])).toArray(Record[]::new);
            walnut.append("results", results);
            JobQueue queue = walnut.queue("jobs", "q".repeat(200));
            queue.create();

            List<Job> jobs = queue.take(1000, Duration.ofSeconds(30));
            queue.ack(jobs.stream().map(Job::receipt).toList(), List.of(LogAppend.to("results", results)));

            assertThat(queue.describe().depth()).isZero();
            assertThat(walnut.describe("results").endOffset()).isEqualTo(8);
        }
    }
}
