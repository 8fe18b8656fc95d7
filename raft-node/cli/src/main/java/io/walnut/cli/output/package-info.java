/** What commands print, in which format, and their exit codes. */
@NullMarked
package io.walnut.cli.output;

import org.jspecify.annotations.NullMarked;
