/** What the help of the commands shows besides their options. */
@NullMarked
package io.walnut.cli.help;

import org.jspecify.annotations.NullMarked;
