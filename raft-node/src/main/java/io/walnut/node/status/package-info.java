/**
 * The status of a node as a Protobuf message, which gRPC clients get and which members exchange for the console.
 */
@NullMarked
package io.walnut.node.status;

import org.jspecify.annotations.NullMarked;
