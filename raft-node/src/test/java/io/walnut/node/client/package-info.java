/** Tests of the Java client against a real node. */
@NullMarked
package io.walnut.node.client;

import org.jspecify.annotations.NullMarked;
