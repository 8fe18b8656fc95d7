@NullMarked
package io.walnut.node.service.call;

import org.jspecify.annotations.NullMarked;
