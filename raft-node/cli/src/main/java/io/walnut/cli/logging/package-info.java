/** What the process logs: the format of a line, the latest lines, and levels that change at run time. */
@NullMarked
package io.walnut.cli.logging;

import org.jspecify.annotations.NullMarked;
