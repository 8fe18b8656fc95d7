package io.walnut.chaos.workload;

import java.util.List;

/**
 * Gives each client one of the other workloads. If there are enough clients, each workload has at least one; the seed decides
 * about the rest.
 */
final class MixedWorkload implements Workload {
    private final List<Workload> parts;

    MixedWorkload(List<Workload> parts) {
        this.parts = parts;
    }

    @Override
    public String name() {
        return "mixed";
    }

    @Override
    public String text() {
        return "append-read, tail, pipeline and trim at once";
    }

    @Override
    public Workload.Client client(Context context) {
        int part = context.number() < parts.size()
                ? context.number()
                : context.random().nextInt(parts.size());
        return parts.get(part).client(context);
    }
}
