/** Reads certificates, keys and tokens, and chooses the TLS library. Shared by the client and the node; not part of the API. */
@NullMarked
package io.walnut.pem;

import org.jspecify.annotations.NullMarked;
