/** The batches that clients send, and the checks of their records. */
@NullMarked
package io.walnut.node.service.batch;

import org.jspecify.annotations.NullMarked;
