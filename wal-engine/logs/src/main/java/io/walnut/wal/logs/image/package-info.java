/**
 * Writes the state as an image while commands are applied, and reads it back. {@link io.walnut.wal.logs.image.Image} describes the
 * bytes. This package uses the state, and stores the layers of images as index files. It does not know the state machine.
 */
@NullMarked
package io.walnut.wal.logs.image;

import org.jspecify.annotations.NullMarked;
