/** What the tests of all modules share. */
@NullMarked
package io.walnut.testing;

import org.jspecify.annotations.NullMarked;
