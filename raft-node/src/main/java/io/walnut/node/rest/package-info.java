/** Records over HTTP: translates the requests of the REST port into operations of the service layer. {@code openapi.yaml} describes the
 * requests. Start at {@link io.walnut.node.rest.RestApi}. */
@NullMarked
package io.walnut.node.rest;

import org.jspecify.annotations.NullMarked;
