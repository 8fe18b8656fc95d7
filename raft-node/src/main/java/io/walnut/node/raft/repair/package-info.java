/** Finds damage in a member's files and repairs it from the other members. Start at {@code StorageMaintenance}. See ADR 30. */
@NullMarked
package io.walnut.node.raft.repair;

import org.jspecify.annotations.NullMarked;
