/** A proxy between the nodes and an S3 server, which counts, delays, fails and corrupts requests. */
@NullMarked
package io.walnut.chaos.cluster.store;

import org.jspecify.annotations.NullMarked;
