/**
 * Many named logs in one directory, without a cluster.
 *
 * <pre>
 *  append, create, trim ... --Command--&gt; Wal --durable--&gt; LogStateMachine.apply --&gt; result
 *                                                            |
 *  read, tail  &lt;-- Wal.read(LSN) &lt;-- BatchLocation &lt;---------+--- image, saved now and then: the next open starts there
 * </pre>
 *
 * The commands, the index, the results and the image come from {@code io.walnut.wal.logs}. Cluster nodes use the same
 * classes.
 */
@NullMarked
package io.walnut.wal.store;

import org.jspecify.annotations.NullMarked;
