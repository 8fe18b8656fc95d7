@NullMarked
package io.walnut.wal.internal.segment;

import org.jspecify.annotations.NullMarked;
