/** Entries in serialized form, and the memory that the log and the sockets share for them. */
@NullMarked
package io.walnut.node.raft.entry;

import org.jspecify.annotations.NullMarked;
