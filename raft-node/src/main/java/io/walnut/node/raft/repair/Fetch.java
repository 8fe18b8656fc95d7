package io.walnut.node.raft.repair;

import io.walnut.node.raft.clean.MemberStore;
import io.walnut.node.raft.log.EntryTag;
import io.walnut.wal.WalRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.ratis.server.protocol.TermIndex;
import org.jspecify.annotations.Nullable;

/** Gets entries from the other members, in ascending order, and remembers the last answer of each. For one thread. */
final class Fetch {
    private final MemberStore store;
    private final OtherMembers others;
    private final Set<String> silent;
    private final List<String> ids;
    private final Map<String, Offer> offers = new HashMap<>();
    private List<TermIndex> samples = List.of();
    private long sampledTo = -1;

    /** @param silent members that are not asked; those that do not answer are added */
    Fetch(MemberStore store, OtherMembers others, Set<String> silent) {
        this.store = store;
        this.others = others;
        this.silent = silent;
        this.ids = others.ids();
    }

    /** Returns a copy that is certainly this member's entry, or null. In that case the other methods say why. */
    @Nullable
    WalRecord get(long index) {
        long to = Math.max(index + 1, store.damage().entries().skip(index));
        if (to != sampledTo) {
            samples = store.entries().samplesFrom(to - 1);
            sampledTo = to;
        }
        for (String id : ids) {
            Offer offer = silent.contains(id)
                    ? null
                    : offers.compute(
                            id, (_, last) -> last != null && index < last.end() ? last : others.ask(id, index, to));
            if (offer == null) {
                silent.add(id);
                continue;
            }
            WalRecord entry = offer.entries().get(index);
            if (entry != null
                    && entry.tag() != EntryTag.ACCEPTED_LOSS
                    && offer.proves(entry, store.log().getLastCommittedIndex(), samples)) {
                return entry;
            }
        }
        return null;
    }

    /** Whether every member has answered that it lacks the entry, and none can have dropped it for a trim that is still to come here. */
    boolean isLost(long index) {
        long applied = store.applied();
        return offers.size() == ids.size()
                && offered(index).allMatch(entry -> entry.tag() == EntryTag.ACCEPTED_LOSS)
                && offers.values().stream().allMatch(offer -> offer.snapshot() <= applied || offer.snapshot() < index);
    }

    /** Whether an operator has accepted the loss of the entry at another member. */
    boolean isAccepted(long index) {
        return offered(index).anyMatch(entry -> entry.tag() == EntryTag.ACCEPTED_LOSS);
    }

    /** Whether another member leads, and has a snapshot that covers the entry. */
    boolean isInLeadersSnapshot(long index) {
        Offer offer = offers.get(others.leader());
        return offer != null && offer.snapshot() >= index;
    }

    private Stream<WalRecord> offered(long index) {
        return offers.values().stream().map(offer -> offer.entries().get(index)).filter(Objects::nonNull);
    }
}
