package io.walnut.node.lag;

import io.walnut.node.metrics.Metric;

/** The ways in which a cursor can be behind. A cursor that is among the worst in any of them is reported. */
enum LagMeasure {
    STALLED(Metric.WALNUT_CURSOR_STALLED_SECONDS),
    TIME(Metric.WALNUT_CURSOR_LAG_SECONDS),
    RECORDS(Metric.WALNUT_CURSOR_LAG_RECORDS);

    final Metric metric;

    LagMeasure(Metric metric) {
        this.metric = metric;
    }

    /** Returns the value in the unit of the metric. */
    double of(LagReading reading) {
        return switch (this) {
            case STALLED -> reading.stalledMs() / 1e3;
            case TIME -> reading.lagMs() / 1e3;
            case RECORDS -> (double) reading.records();
        };
    }
}
