/** The encoding of packs, which docs/internals/format-logs.md specifies. A pack is a sequence of extents, and an extent is a table and
 * its blocks. The replicated state has the checksum of each table, and the table those of its blocks. Does no I/O. */
@NullMarked
package io.walnut.node.pack;

import org.jspecify.annotations.NullMarked;
