/**
 * Exports histories to the formats of other checkers, so that nobody needs to trust ours. Depends only on the package of histories.
 *
 * <ul>
 *   <li>A record's id is {@code client * 2^31 + sequence}. For S2, its hash is XXH3 over the eight little-endian bytes of the id.
 *   <li>After a call without an answer, a process gets a new number, as all these tools require.
 *   <li>Only {@code edn} has {@code command} operations, and logs with retention or compaction. Elle, Kafka and S2 get no trims, and S2 and
 *       Porcupine get no {@code committed} or {@code tail} reads. Elle and S2 get only reads of a whole log from offset 0.
 *   <li>S2 and Porcupine do not finish with many unknown outcomes. For them, such an append has succeeded by the end of the first read that
 *       returned it, or has failed if the final reads lack it.
 *   <li>In the format {@code kafka}, two {@code :assign} operations precede a poll that does not start where the previous one ended.
 *   <li>A history above the limit is cut off as if all clients had stopped at the same moment, which introduces no violations.
 * </ul>
 */
@NullMarked
package io.walnut.chaos.export;

import org.jspecify.annotations.NullMarked;
