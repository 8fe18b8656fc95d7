/** The parts that the reports of all benchmarks share: charts, and the description of the machine. */
@NullMarked
package io.walnut.cli.bench.report;

import org.jspecify.annotations.NullMarked;
