/**
 * An embeddable write-ahead log. Start at {@link io.walnut.wal.Wal}. Packages below {@code io.walnut.wal.internal} are not part of
 * the API, and may change in any release.
 */
@NullMarked
package io.walnut.wal;

import org.jspecify.annotations.NullMarked;
