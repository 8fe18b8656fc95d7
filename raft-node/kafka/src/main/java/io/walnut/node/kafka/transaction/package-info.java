/** The requests of idempotent and transactional producers, apart from Produce. */
@NullMarked
package io.walnut.node.kafka.transaction;

import org.jspecify.annotations.NullMarked;
