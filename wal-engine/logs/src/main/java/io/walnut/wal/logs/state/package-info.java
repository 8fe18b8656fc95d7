/**
 * The mutable state of each log, and the tables of logs and packs. Start at {@link io.walnut.wal.logs.state.LogState}. This package
 * uses commands and the index. Only the state machine changes this state, and images save and restore it.
 */
@NullMarked
package io.walnut.wal.logs.state;

import org.jspecify.annotations.NullMarked;
