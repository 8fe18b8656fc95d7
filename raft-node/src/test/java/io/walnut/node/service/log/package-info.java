@NullMarked
package io.walnut.node.service.log;

import org.jspecify.annotations.NullMarked;
