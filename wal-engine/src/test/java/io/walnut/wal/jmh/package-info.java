/**
 * JMH benchmarks of the engine's parts. They are compiled with the tests and run only by hand; docs/reference/performance.md
 * has the command.
 */
@NullMarked
package io.walnut.wal.jmh;

import org.jspecify.annotations.NullMarked;
