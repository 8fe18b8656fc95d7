/** Tests of the measurement of lag. */
@NullMarked
package io.walnut.node.lag;

import org.jspecify.annotations.NullMarked;
