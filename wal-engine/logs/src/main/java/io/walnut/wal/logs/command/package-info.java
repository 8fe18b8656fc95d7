/**
 * The changes to named logs, and their encoding in WAL records. Start at {@link io.walnut.wal.logs.command.Command}. This package
 * uses only the values of {@code io.walnut.wal.logs}, and knows no state.
 */
@NullMarked
package io.walnut.wal.logs.command;

import org.jspecify.annotations.NullMarked;
