/** Tests of the release archive, used as by somebody who has no checkout. */
@NullMarked
package io.walnut.deploy.archive;

import org.jspecify.annotations.NullMarked;
