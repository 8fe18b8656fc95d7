/** The commands {@code certs ...}, which make certificates and tokens for development. */
@NullMarked
package io.walnut.cli.certs;

import org.jspecify.annotations.NullMarked;
