package io.walnut.cli.wal.bench;

/** Receives the results of a run as they are measured, in the thread that runs the rows. */
public interface RowListener {

    void measured(RowResult result);

    /** Called if a row, or one log in it, could not be measured. The run continues with the others. */
    void failed(String row, String workload, String backend, Exception cause);

    /** Called with something that readers of the figures must know, such as a missing {@code fio}, or too little free space for a row. */
    void note(String text);
}
