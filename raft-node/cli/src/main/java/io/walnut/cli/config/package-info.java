/** {@code walnut config ...}. */
@NullMarked
package io.walnut.cli.config;

import org.jspecify.annotations.NullMarked;
