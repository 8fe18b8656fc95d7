package io.walnut.chaos.compare;

import java.io.Closeable;
import java.time.Duration;
import java.util.function.IntConsumer;

/** The operations of one client library on one topic. Closing the driver closes all clients that it has opened. */
interface ClientDriver extends Closeable {
    int TRANSACTION_RECORDS = 10;
    int QUEUE_CONSUMERS = 4;

    /** A call that returns when the cluster has acknowledged it. */
    interface BlockingWrite {
        void run() throws Exception;
    }

    /** A producer that sends without waiting. */
    interface PipelinedWriter {
        void send(byte[] value);

        /** Waits for the records in flight. Throws if one has failed. */
        void flush() throws Exception;
    }

    /** Appends as fast as possible, and returns the records per second. */
    double produce(long records) throws Exception;

    /** Reads the whole topic, which must have this many records, and returns the records per second. */
    double consume(long records) throws Exception;

    /** Passes one record at a time from a producer to a consumer, and returns the mean latency in milliseconds. */
    double endToEnd(long records) throws Exception;

    /** Opens a client that appends one record per call. */
    BlockingWrite singleAppends();

    /** Opens a client that appends {@link #TRANSACTION_RECORDS} records atomically per call. */
    BlockingWrite transactions();

    /** Opens a client that reports the numbers of acknowledged records, in the order in which the records were sent. */
    PipelinedWriter pipeline(Duration linger, IntConsumer acknowledged);

    /** A consumer of a queue. */
    interface JobTaker {
        /** Takes up to 500 jobs, acknowledges them, and returns their number. Waits only briefly. */
        int take() throws Exception;

        /** Waits for the acknowledgements that are in flight. */
        default void flush() throws Exception {}
    }

    /** Opens a consumer of the topic's queue, which begins at the start. */
    JobTaker jobTaker() throws Exception;
}
