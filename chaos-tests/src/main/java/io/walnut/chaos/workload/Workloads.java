package io.walnut.chaos.workload;

import io.walnut.chaos.workload.kafka.KafkaWorkload;
import java.util.List;
import java.util.stream.Stream;

/** Lists all workloads and finds them by name. */
public final class Workloads {
    private static final List<Workload> SINGLE =
            List.of(new AppendReadWorkload(), new TailWorkload(), new PipelineWorkload(), new TrimWorkload());
    private static final List<Workload> ALL = Stream.of(
                    SINGLE,
                    List.of(new MixedWorkload(SINGLE)),
                    ServiceWorkload.all(),
                    List.of(new KafkaWorkload(), new CatchUpWorkload()))
            .<Workload>flatMap(List::stream)
            .toList();

    private Workloads() {}

    public static List<Workload> all() {
        return ALL;
    }

    /**
     * Returns the workload with this name.
     *
     * @throws IllegalArgumentException if there is none
     */
    public static Workload named(String name) {
        return ALL.stream()
                .filter(workload -> workload.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no workload '" + name + "'; there are "
                        + ALL.stream().map(Workload::name).toList()));
    }
}
