/** Creates, grows and describes topics. */
@NullMarked
package io.walnut.node.service.topic;

import org.jspecify.annotations.NullMarked;
