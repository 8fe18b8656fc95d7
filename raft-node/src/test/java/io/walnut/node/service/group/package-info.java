@NullMarked
package io.walnut.node.service.group;

import org.jspecify.annotations.NullMarked;
