/** Writes and deletes files so that a crash leaves no partial result. */
@NullMarked
package io.walnut.node.files;

import org.jspecify.annotations.NullMarked;
