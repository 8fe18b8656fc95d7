/** Checks that what earlier releases have offered or written still works. */
@NullMarked
package io.walnut.chaos.released;

import org.jspecify.annotations.NullMarked;
