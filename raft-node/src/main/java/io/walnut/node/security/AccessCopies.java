package io.walnut.node.security;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the access file of this node with those of the other members, by their fingerprints. Thread-safe.
 *
 * <p>The comparison runs every three seconds while there is a leader. Layout, order and comments do not affect a fingerprint, and for
 * keys from a URL it covers only the URL.
 */
public final class AccessCopies {
    private static final Logger LOG = LoggerFactory.getLogger(AccessCopies.class);
    /** The fingerprint of a node without an access file. */
    static final String NONE = "none";

    private final String nodeId;
    private final Supplier<AccessRules> rules;

    // Guarded by this.
    private @Nullable AccessRules hashed;
    private String own = NONE;
    private boolean differed;

    private volatile Optional<String> difference = Optional.empty();
    private volatile Optional<String> whyNotReady = Optional.empty();

    /** @param rules returns {@link AccessRules#EMPTY} itself if there is no file */
    AccessCopies(String nodeId, Supplier<AccessRules> rules) {
        this.nodeId = nodeId;
        this.rules = rules;
    }

    /** Returns the fingerprint of the rules in force here. */
    @SuppressWarnings("ReferenceEquality") // each reload makes a new object
    public synchronized String own() {
        AccessRules current = rules.get();
        if (current != hashed) {
            hashed = current;
            own = current == AccessRules.EMPTY ? NONE : current.fingerprint();
        }
        return own;
    }

    /**
     * Takes one round of answers. A difference counts from the second round on, because no two nodes reload at the same moment.
     *
     * @param others the fingerprints of the members that answered, by id
     * @param members the size of the cluster
     */
    public synchronized void compare(Map<String, String> others, int members) {
        String here = own();
        List<String> different =
                others.values().stream().filter(each -> !each.equals(here)).toList();
        Optional<String> found = different.isEmpty() || !differed
                ? Optional.empty()
                : Optional.of(
                        (here.equals(NONE) ? "this node has no access file" : "this node has the access file " + here)
                                + ", but the others have " + new TreeMap<>(others)
                                + "; give all nodes the same access.file");
        differed = !different.isEmpty();
        if (!found.equals(difference)) {
            found.ifPresentOrElse(
                    text -> LOG.warn("node={}: {}", nodeId, text),
                    () -> LOG.info("node={}: all members that answer have the same access file", nodeId));
        }
        difference = found;
        // Only a minority becomes unready, and not the first node of a rolling restart that introduces the file.
        whyNotReady = found.filter(_ -> different.stream()
                .anyMatch(each -> !each.equals(NONE) && Collections.frequency(different, each) > members / 2));
    }

    Optional<String> difference() {
        return difference;
    }

    Optional<String> whyNotReady() {
        return whyNotReady;
    }
}
