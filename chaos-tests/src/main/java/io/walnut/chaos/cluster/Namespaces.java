package io.walnut.chaos.cluster;

import java.io.IOException;
import java.net.NetworkInterface;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Network namespaces, one per node, connected by a bridge. This machine is connected to the bridge as well, so that clients can
 * reach the nodes. Needs root.
 *
 * <pre>
 *   this machine         NAME-hub            NAME-n1
 *   NAME .254  --------  host  ) bridge
 *                        n1    )  ---------  eth0 .1
 * </pre>
 *
 * The bridge has its own namespace, because the packet filter of this machine, such as Docker's, would otherwise apply to the
 * traffic between the nodes.
 */
final class Namespaces {
    /** 198.18.0.0/15 is reserved for tests of networks by RFC 2544, so nobody else uses it. */
    private static final int FIRST_NETWORK = 198 * 256 + 18;

    private static final int NETWORKS = 512;

    private final ResourcePrefix prefix;
    private final String network;

    private Namespaces(ResourcePrefix prefix, String network) {
        this.prefix = prefix;
        this.network = network;
    }

    /** Creates and connects the namespaces. If this fails, the caller removes what was created, with {@link ResourceCleanup}. */
    static Namespaces make(ResourcePrefix prefix, List<String> nodes) throws IOException {
        Namespaces made = new Namespaces(prefix, freeNetwork());
        StringBuilder machine = new StringBuilder("netns add " + made.hub() + "\n");
        StringBuilder hub = new StringBuilder("""
                link add bridge type bridge
                link set host master bridge
                link set host up
                link set bridge up
                """);
        machine.append("link add %s type veth peer name host netns %s%n".formatted(prefix.name(), made.hub()));
        for (String node : nodes) {
            machine.append("netns add %s%n".formatted(made.namespace(node)));
            machine.append("link add %s netns %s type veth peer name eth0 netns %s%n"
                    .formatted(node, made.hub(), made.namespace(node)));
            hub.append("link set %s master bridge%nlink set %s up%n".formatted(node, node));
        }
        batch(List.of("ip"), machine + up(prefix.name(), made.clients()));
        batch(List.of("ip", "-n", made.hub()), hub.toString());
        for (int i = 0; i < nodes.size(); i++) {
            batch(List.of("ip", "-n", made.namespace(nodes.get(i))), "link set lo up\n" + up("eth0", made.address(i)));
        }
        return made;
    }

    private static void batch(List<String> ip, String lines) throws IOException {
        Commands.run(Stream.concat(ip.stream(), Stream.of("-batch", "-")).toList(), lines);
    }

    /**
     * Returns the commands that bring up a link. They turn off segmentation offload: otherwise the kernel passes on 64 KB at a
     * time, and a packet filter would drop all of it instead of one packet.
     */
    private static String up(String link, String address) {
        return """
                link set %1$s gso_max_segs 1
                addr add %2$s/24 dev %1$s
                link set %1$s up
                """.formatted(link, address);
    }

    private static String freeNetwork() throws IOException {
        Set<String> taken = NetworkInterface.networkInterfaces()
                .flatMap(NetworkInterface::inetAddresses)
                .map(address -> address.getHostAddress().replaceFirst("\\d+$", ""))
                .collect(Collectors.toSet());
        int first = (int) (ProcessHandle.current().pid() % NETWORKS);
        for (int i = 0; i < NETWORKS; i++) {
            int number = (first + i) % NETWORKS + FIRST_NETWORK * 256;
            String network = "%d.%d.%d.".formatted(number >> 16, number >> 8 & 0xFF, number & 0xFF);
            if (!taken.contains(network)) {
                return network;
            }
        }
        throw new IOException("all /24 networks of 198.18.0.0/15 are in use on this machine; remove some");
    }

    private String hub() {
        return namespace("hub");
    }

    private String namespace(String node) {
        return prefix.name() + "-" + node;
    }

    /** Returns the address of the node at this index of the list. */
    String address(int index) {
        return network + (index + 1);
    }

    /** Returns the address that all clients connect from. */
    String clients() {
        return network + "254";
    }

    /** Returns the command that runs its arguments on a node's network. The file systems are those of this machine. */
    List<String> inside(String node) {
        // Not `ip netns exec`: it copies all mounts, so the disks of other nodes would stay mounted in the copy.
        return List.of("nsenter", "--net=/run/netns/" + namespace(node));
    }
}
