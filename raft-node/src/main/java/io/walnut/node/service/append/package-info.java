/** Routes batches to partitions, and appends them. */
@NullMarked
package io.walnut.node.service.append;

import org.jspecify.annotations.NullMarked;
