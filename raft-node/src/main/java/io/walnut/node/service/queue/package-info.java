/** Queues, their jobs and their dead letters. */
@NullMarked
package io.walnut.node.service.queue;

import org.jspecify.annotations.NullMarked;
