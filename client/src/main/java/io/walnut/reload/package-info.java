/** Reloads certificates, tokens and permissions when their files change. Shared by the client and the node; not part of the API. */
@NullMarked
package io.walnut.reload;

import org.jspecify.annotations.NullMarked;
