package io.walnut.node.service.log;

/** Selects an offset in a log, or in each partition of a topic. */
public sealed interface OffsetSpec {
    OffsetSpec START = new Last(Long.MAX_VALUE);
    OffsetSpec END = new Last(0);

    /** This many records before the place where readers stop, or the start. */
    record Last(long records) implements OffsetSpec {}

    /** The first record that was appended at or after a time, or the place where readers stop. */
    record Time(long timestampMs) implements OffsetSpec {}

    /** An offset. It applies only to a log, or to a topic with one partition. */
    record Exact(long offset) implements OffsetSpec {}

    /** The place that an earlier read has reached. Partitions that were added since then begin at offset 0. */
    record Resume(TopicPosition position) implements OffsetSpec {}
}
