package io.walnut.wal.logs;

/** What batches can be searched by. Within a log, none of these ever decreases. */
enum SearchKey {
    OFFSET,
    LSN,
    TIME
}
