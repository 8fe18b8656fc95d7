/** Runs a user's own program beside the clients of a chaos run, and judges it with the user's check. */
@NullMarked
package io.walnut.chaos.program;

import org.jspecify.annotations.NullMarked;
