@NullMarked
package io.walnut.node.api;

import org.jspecify.annotations.NullMarked;
