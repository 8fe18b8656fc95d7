/** Declares the metrics of a node, which the other packages update. Imports no other package of the node. */
@NullMarked
package io.walnut.node.metrics;

import org.jspecify.annotations.NullMarked;
