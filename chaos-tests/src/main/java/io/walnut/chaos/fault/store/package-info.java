/** Faults of tiered storage: a store that fails, and a leader that ends between two steps of its work. */
@NullMarked
package io.walnut.chaos.fault.store;

import org.jspecify.annotations.NullMarked;
