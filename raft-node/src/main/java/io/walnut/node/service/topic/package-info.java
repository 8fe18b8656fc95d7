/** Describes and changes topics, and routes records and keys to their partitions. */
@NullMarked
package io.walnut.node.service.topic;

import org.jspecify.annotations.NullMarked;
