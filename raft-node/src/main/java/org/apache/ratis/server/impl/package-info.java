/**
 * The seam: Walnut's classes that need package-private members of Ratis. They install our log and applier, commit and accept entries
 * without Ratis's threads, change the members, and pause elections. They depend on nothing else in Walnut. The seam must not grow;
 * see {@code docs/internals/ratis.md} and {@code RatisSeamTest}.
 */
@NullMarked
package org.apache.ratis.server.impl;

import org.jspecify.annotations.NullMarked;
