/** {@code walnut user} and {@code walnut acl}. */
@NullMarked
package io.walnut.cli.access;

import org.jspecify.annotations.NullMarked;
