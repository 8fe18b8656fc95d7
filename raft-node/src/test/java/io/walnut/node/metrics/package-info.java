@NullMarked
package io.walnut.node.metrics;

import org.jspecify.annotations.NullMarked;
