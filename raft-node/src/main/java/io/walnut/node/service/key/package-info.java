/** Everything about the keys of records: gets, histories, versions, and the lookups for conditions and idempotency keys. */
@NullMarked
package io.walnut.node.service.key;

import org.jspecify.annotations.NullMarked;
