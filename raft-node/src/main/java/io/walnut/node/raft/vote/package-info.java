/**
 * Decides whether a member may vote ({@code VotingRule}), and stores what it must never forget: its term and vote ({@code VoteStore}),
 * and how many entries it has acknowledged ({@code LostEntryDetector}).
 */
@NullMarked
package io.walnut.node.raft.vote;

import org.jspecify.annotations.NullMarked;
