/** {@code walnut cluster ...}: status, membership changes, snapshots, clones, hashes and storage maintenance. */
@NullMarked
package io.walnut.cli.cluster;

import org.jspecify.annotations.NullMarked;
