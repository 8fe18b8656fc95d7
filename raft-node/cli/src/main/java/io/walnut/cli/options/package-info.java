/** The root command, and the options, converters and usage errors that commands share. */
@NullMarked
package io.walnut.cli.options;

import org.jspecify.annotations.NullMarked;
