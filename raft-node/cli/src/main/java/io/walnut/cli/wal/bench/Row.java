package io.walnut.cli.wal.bench;

import java.io.IOException;

/** A row of the table: a workload and its reference. */
interface Row {

    /** Returns the id, such as {@code A1}. Several rows may have the same one. */
    String id();

    /** Returns a description of the workload, which differs between rows with the same id. */
    String workload();

    /** Measures and reports each log that supports the workload. An exception means that the row failed for all of them. */
    void run(Bench bench, RowListener report) throws IOException;
}
