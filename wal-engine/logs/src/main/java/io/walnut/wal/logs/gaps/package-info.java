/**
 * What compactions by key have removed from a named log, as immutable values.
 *
 * <pre>
 *  start                                  clean offset            end
 *    |--removed--| kept |--removed--| kept |   not yet compacted    |
 * </pre>
 */
@NullMarked
package io.walnut.wal.logs.gaps;

import org.jspecify.annotations.NullMarked;
