@NullMarked
package io.walnut.node.service.append;

import org.jspecify.annotations.NullMarked;
