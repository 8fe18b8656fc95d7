/** Batches of records as the node stores them and returns them to readers. Depends on no other package of the node. */
@NullMarked
package io.walnut.node.batch;

import org.jspecify.annotations.NullMarked;
