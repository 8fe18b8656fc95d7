package io.walnut.wal.logs.index;

/** What batches can be searched by. Within a log, none of these ever decreases. */
public enum SearchKey {
    OFFSET,
    LSN,
    TIME
}
