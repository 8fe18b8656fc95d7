@NullMarked
package io.walnut.wal.internal.uring;

import org.jspecify.annotations.NullMarked;
