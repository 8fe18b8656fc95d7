/** Rate limits, for quotas, connections and the audit log. Depends on no other package of the node. */
@NullMarked
package io.walnut.node.rate;

import org.jspecify.annotations.NullMarked;
