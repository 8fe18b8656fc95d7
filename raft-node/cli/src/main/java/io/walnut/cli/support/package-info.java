/** {@code walnut support-bundle}. */
@NullMarked
package io.walnut.cli.support;

import org.jspecify.annotations.NullMarked;
