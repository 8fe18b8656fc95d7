/** Reads the files that hold certificates, keys and tokens. Shared by the client and the node; not part of the API. */
@NullMarked
package io.walnut.pem;

import org.jspecify.annotations.NullMarked;
