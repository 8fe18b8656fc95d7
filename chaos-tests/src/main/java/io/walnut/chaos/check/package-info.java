/**
 * Judges histories: could a single log, used by one client at a time, have given these answers?
 *
 * <h2>The one-pass check</h2>
 *
 * <p>The answer to an append contains its offset, so the checker knows the order of the records, and only has to verify that this order
 * fits the times of the calls. Let P(k) be the instant at which the end offset of the log becomes k. Each answer bounds some of these
 * instants:
 *
 * <ul>
 *   <li>If an append moves the end to k, then P(k) lies between the start and the return of that call.
 *   <li>If a call sees that the log ends at k, then P(k) is no later than its return, and P(k+1) is no earlier than its start.
 * </ul>
 *
 * <p>The end only grows, so a lower bound of an earlier instant is also one of P(k). The history is linearizable if and only if, for every
 * k, the latest lower bound of P(k) is no later than its earliest upper bound. An append with an unknown outcome counts as successful if any
 * client saw its records, and as failed if the final reads lack them. No answer may show a log that ends in the middle of a batch.
 *
 * <p>The check is exact for a log that has final reads and was never trimmed. In small random histories with trims, it finds 98.8 % of the
 * violations. {@link io.walnut.chaos.check.SmallHistoryChecker} therefore tries all orders of the operations of small trimmed logs. It uses
 * the algorithm of Wing and Gong with Lowe's cache, and shares no code with the one-pass check. {@code CheckersAgreeTest} compares the two.
 *
 * <h2>The rules of the workloads</h2>
 *
 * <p>Each class {@code *Rule} adds the promises of one feature. The epoch, the end offset and the cursor positions of a log never decrease,
 * so sorting the answers by these values gives the only order in which the calls can have happened. A call with an unknown outcome can take
 * effect at any time after it began. Times have a tolerance of 10 ms.
 *
 * <p>In the Kafka workload, each call has the fact {@code partition}. A send is an append of one record, and a poll is a read. The one-pass
 * check then allows gaps, and allows a producer to continue after a failed send. Every error of a Kafka client counts as an unknown
 * outcome, and a transaction with such an outcome counts as committed if any client saw one of its records.
 */
@NullMarked
package io.walnut.chaos.check;

import org.jspecify.annotations.NullMarked;
