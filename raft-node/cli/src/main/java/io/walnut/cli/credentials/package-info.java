/** The options for TLS and access tokens, and the file of contexts that stores them. */
@NullMarked
package io.walnut.cli.credentials;

import org.jspecify.annotations.NullMarked;
