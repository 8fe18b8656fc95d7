/** The commands {@code certs ...}, which make certificates and tokens for development. */
@NullMarked
package io.walnut.node.certs;

import org.jspecify.annotations.NullMarked;
