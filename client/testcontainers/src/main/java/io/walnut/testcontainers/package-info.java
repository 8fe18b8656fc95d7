/** A Walnut node for tests that use Testcontainers. */
@NullMarked
package io.walnut.testcontainers;

import org.jspecify.annotations.NullMarked;
