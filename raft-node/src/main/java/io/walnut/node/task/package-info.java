/** Provides clocks and threads, and runs work that must survive exceptions or interrupts. Depends on no other package of the node. */
@NullMarked
package io.walnut.node.task;

import org.jspecify.annotations.NullMarked;
