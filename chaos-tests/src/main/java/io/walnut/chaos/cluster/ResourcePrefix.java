package io.walnut.chaos.cluster;

import java.util.HashSet;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The common prefix of the names of everything that one cluster takes from the machine: namespaces, links, disk images,
 * containers. It contains the process id of the harness, so that a later harness can tell what a dead one has left.
 */
record ResourcePrefix(String name) {
    /** With a process id of seven digits, a prefix is just short enough for the name of a network link. */
    private static final Pattern FORM = Pattern.compile("walnut(\\d+)[a-z]");

    private static final Set<ResourcePrefix> LIVE = new HashSet<>();

    ResourcePrefix {
        if (!FORM.matcher(name).matches()) {
            throw new IllegalArgumentException(
                    "a prefix is 'walnut', a process id and a letter, but this is '" + name + "'");
        }
    }

    /** Returns a prefix that no other cluster has until {@link #release} is called. */
    static synchronized ResourcePrefix acquire() {
        for (char letter = 'a'; letter <= 'z'; letter++) {
            ResourcePrefix prefix =
                    new ResourcePrefix("walnut" + ProcessHandle.current().pid() + letter);
            if (LIVE.add(prefix)) {
                return prefix;
            }
        }
        throw new IllegalStateException("this process already has 26 clusters; close one first");
    }

    static synchronized void release(ResourcePrefix prefix) {
        LIVE.remove(prefix);
    }

    /** Returns whether something with this name belongs to the cluster. */
    boolean has(String resource) {
        return resource.startsWith(name);
    }

    /** Returns whether something with this name belongs to a cluster whose harness has ended, or that was closed. */
    static synchronized boolean orphan(String resource) {
        Matcher form = FORM.matcher(resource);
        if (!form.lookingAt()) {
            return false;
        }
        long pid = Long.parseLong(form.group(1));
        return pid == ProcessHandle.current().pid()
                ? LIVE.stream().noneMatch(prefix -> prefix.has(resource))
                : ProcessHandle.of(pid).isEmpty();
    }
}
