/** {@code walnut key-file ...}: the keys that encrypt backups and archived records. */
@NullMarked
package io.walnut.cli.keyfile;

import org.jspecify.annotations.NullMarked;
