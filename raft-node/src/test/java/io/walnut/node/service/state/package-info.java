@NullMarked
package io.walnut.node.service.state;

import org.jspecify.annotations.NullMarked;
