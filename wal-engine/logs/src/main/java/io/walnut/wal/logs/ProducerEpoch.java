package io.walnut.wal.logs;

/** One instance of a transactional producer. A higher epoch fences the earlier instances. */
public record ProducerEpoch(long producerId, int epoch) {
    /** The highest epoch that a producer gets. It leaves one more epoch in Kafka's 16 bits, with which a timeout fences it. */
    public static final int MAX_EPOCH = Short.MAX_VALUE - 1;
}
