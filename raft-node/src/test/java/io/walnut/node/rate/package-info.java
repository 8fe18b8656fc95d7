@NullMarked
package io.walnut.node.rate;

import org.jspecify.annotations.NullMarked;
