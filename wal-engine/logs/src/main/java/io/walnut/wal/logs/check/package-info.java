/**
 * What lets the state be checked: the report of broken invariants, and the thresholds that the simulation lowers. This package is not API,
 * and uses no other package of the project.
 */
@NullMarked
package io.walnut.wal.logs.check;

import org.jspecify.annotations.NullMarked;
