package io.walnut.chaos.workload.kafka;

import static io.walnut.chaos.history.Fact.COMPACTED;
import static io.walnut.chaos.history.Fact.PARTITION;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Fact;
import io.walnut.chaos.history.Operation;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Outcome;
import io.walnut.chaos.workload.RecordRuns;
import io.walnut.chaos.workload.Recorder;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

/** A call to a partition that has begun. Any error makes its outcome unknown, because an earlier attempt may have succeeded. */
final class PartitionCall {
    private final Recorder recorder;
    private final int process;
    private final String log;
    private final long invoked;
    private final Map<Fact, Long> facts = new EnumMap<>(Fact.class);

    PartitionCall(Recorder recorder, int process, TopicPartition partition, long invoked) {
        this.recorder = recorder;
        this.process = process;
        this.log = WorkloadTopics.log(partition);
        this.invoked = invoked;
        facts.put(PARTITION, WorkloadTopics.number(partition));
    }

    PartitionCall with(Fact fact, long value) {
        facts.put(fact, value);
        return this;
    }

    Call end(@Nullable Throwable error) {
        return new Call(
                process,
                log,
                invoked,
                recorder.now(),
                error == null ? Outcome.OK : Outcome.INFO,
                Objects.toString(error, ""),
                facts);
    }

    /** Ends the call and records it as a command. */
    void command(Action action, @Nullable Throwable error) {
        recorder.add(Operation.command(end(error), action));
    }

    /** Ends a read that has moved from one offset to another. */
    Call endRead(long from, long to, RecordRuns records) {
        return with(COMPACTED, Math.max(0, to - from - records.records())).end(null);
    }
}
