/**
 * Runs Kafka's clients and tools against one cluster of three node processes, and checks the records that they write and read. The
 * tests run concurrently, so each has its own topics and groups. A client gets only the settings that its task requires.
 */
@NullMarked
package io.walnut.chaos.compatibility;

import org.jspecify.annotations.NullMarked;
