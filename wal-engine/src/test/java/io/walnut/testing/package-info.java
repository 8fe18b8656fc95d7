/** What the tests of the engine and the node share. */
@NullMarked
package io.walnut.testing;

import org.jspecify.annotations.NullMarked;
