/** What every operation needs: the caller and the deadline, permissions, quotas, memory and errors. */
@NullMarked
package io.walnut.node.service.call;

import org.jspecify.annotations.NullMarked;
