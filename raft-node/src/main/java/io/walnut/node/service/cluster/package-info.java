/** Describes this node and its cluster to protocols: status, members, alarms and segments. Changes nothing. */
@NullMarked
package io.walnut.node.service.cluster;

import org.jspecify.annotations.NullMarked;
