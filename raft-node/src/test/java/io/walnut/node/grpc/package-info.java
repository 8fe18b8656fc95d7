@NullMarked
package io.walnut.node.grpc;

import org.jspecify.annotations.NullMarked;
