/** The commands that check and maintain the members' storage. */
@NullMarked
package io.walnut.cli.storage;

import org.jspecify.annotations.NullMarked;
