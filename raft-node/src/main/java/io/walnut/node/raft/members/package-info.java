/** Knows and changes who belongs to the group, and keeps empty and foreign directories from doing harm. Start at {@code Membership}. */
@NullMarked
package io.walnut.node.raft.members;

import org.jspecify.annotations.NullMarked;
