/** Asks the members of a cluster for their status, and answers the questions of an operator from it. */
@NullMarked
package io.walnut.node.explain;

import org.jspecify.annotations.NullMarked;
