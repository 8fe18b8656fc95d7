/**
 * Applies commands to the state, answers queries, and finds the maintenance that is due. Start at {@link
 * io.walnut.wal.logs.machine.LogStateMachine}. This package uses all other packages of named logs, and none of them uses it.
 */
@NullMarked
package io.walnut.wal.logs.machine;

import org.jspecify.annotations.NullMarked;
