package io.walnut.cli.wal.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/** A kind of log that can be measured. Tests of the benchmark supply their own. */
public interface Subject {

    /** Returns the name that is used in the results and for {@code --subjects}, such as {@code walnut}. */
    String name();

    /** Describes the settings, and how durable an append is on return, for readers of the figures. */
    String description();

    /**
     * Returns whether the log is measured in the rows whose appends are durable on return, or if {@code durable} is false, in
     * those that do not wait for the disk.
     */
    boolean supports(boolean durable);

    /**
     * Creates a log in an empty directory.
     *
     * @param durable whether appends must be durable on return. If false, the log syncs only when it begins a new segment
     * @param writers number of threads that will append at the same time
     */
    Log open(Path directory, boolean durable, int writers) throws IOException;

    /** An open log. */
    interface Log extends AutoCloseable {

        /**
         * Creates a writer for one thread. Several threads append at the same time, each with its own writer.
         *
         * @param record buffer whose remaining bytes are the record
         * @param count number of times that the record occurs in a batch
         */
        Writer writer(ByteBuffer record, int count) throws IOException;

        @Override
        void close() throws IOException;
    }

    /** Appends the same batch repeatedly. For one thread. */
    interface Writer {

        /** Appends the batch. It is durable on return if the log was opened that way. */
        void append() throws IOException;

        /** Appends the batch without waiting for the disk. */
        void enqueue() throws IOException;
    }
}
