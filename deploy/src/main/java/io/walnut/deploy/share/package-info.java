/** Generates the man pages and the completion script of the distribution. Runs during the build, and is not shipped. */
@NullMarked
package io.walnut.deploy.share;

import org.jspecify.annotations.NullMarked;
