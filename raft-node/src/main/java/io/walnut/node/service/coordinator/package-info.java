/** The log of Kafka's coordinators, and what other protocols need to know about their groups. */
@NullMarked
package io.walnut.node.service.coordinator;

import org.jspecify.annotations.NullMarked;
