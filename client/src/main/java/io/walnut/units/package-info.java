/** Parses and prints sizes and durations, for options and the configuration alike. Not part of the API. */
@NullMarked
package io.walnut.units;

import org.jspecify.annotations.NullMarked;
