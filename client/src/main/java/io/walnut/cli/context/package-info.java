/** Names for clusters, kept in a file of the user. */
@NullMarked
package io.walnut.cli.context;

import org.jspecify.annotations.NullMarked;
