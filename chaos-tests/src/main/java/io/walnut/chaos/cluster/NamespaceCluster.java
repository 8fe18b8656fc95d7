package io.walnut.chaos.cluster;

import io.walnut.chaos.cluster.network.LinkProxies;
import io.walnut.chaos.cluster.network.LinkProxy;
import io.walnut.chaos.cluster.network.Network;
import io.walnut.chaos.cluster.network.PacketFilter;
import io.walnut.cli.local.LocalCluster;
import io.walnut.cli.local.NodeLayout;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Runs each node as a process of this machine, in a network namespace of its own and with its own disk, a file system in a file.
 */
public final class NamespaceCluster extends IsolatedCluster {
    public static final String KIND = "namespace";

    private static final int HTTP_PORT = 7422;

    /** Returns the abilities of every cluster whose nodes have their own network address and disk, whatever the nodes run in. */
    static Set<Class<?>> nodeAbilities() {
        Set<Class<?>> abilities = ProcessCluster.processAbilities();
        abilities.addAll(List.of(
                Disks.class,
                Network.class,
                Trouble.Cut.class,
                Trouble.Reset.class,
                Trouble.Loss.class,
                Trouble.Bandwidth.class,
                Trouble.Delay.class,
                Trouble.Corrupt.class));
        return abilities;
    }

    /** Creates clusters of this kind. */
    public static final class Kind implements ClusterBackend {
        /** Required programs, each with the Debian package that contains it. */
        private static final Map<String, String> PROGRAMS = new LinkedHashMap<>();

        static {
            PROGRAMS.put("ip", "iproute2");
            PROGRAMS.put("nft", "nftables");
            PROGRAMS.put("nsenter", "util-linux");
            PROGRAMS.put("fallocate", "util-linux");
            PROGRAMS.put("fsfreeze", "util-linux");
            PROGRAMS.put("mount", "mount");
            PROGRAMS.put("losetup", "mount");
            PROGRAMS.put("mkfs.ext4", "e2fsprogs");
            PROGRAMS.put("mkfs.xfs", "xfsprogs");
        }

        @Override
        public String name() {
            return KIND;
        }

        @Override
        public String text() {
            return "processes of this machine, each with its own network and its own disk: packets and power can be cut as well";
        }

        @Override
        public Optional<String> missing() {
            List<String> missing = new ArrayList<>();
            if (!System.getProperty("os.name").equals("Linux")) {
                return Optional.of("it needs Linux, and this is " + System.getProperty("os.name"));
            }
            PROGRAMS.forEach((program, debianPackage) -> {
                if (!Commands.onPath(program)) {
                    missing.add("no '" + program + "' on the PATH (apt-get install " + debianPackage + ")");
                }
            });
            if (!root()) {
                missing.add("only root can create networks and mount disks (sudo)");
            }
            return missing.isEmpty() ? Optional.empty() : Optional.of(String.join("; ", missing));
        }

        private static boolean root() {
            try {
                return Files.getAttribute(Path.of("/proc/self"), "unix:uid").equals(0);
            } catch (IOException e) {
                throw new UncheckedIOException("cannot read the owner of /proc/self", e);
            }
        }

        @Override
        public Set<Class<?>> abilities() {
            return nodeAbilities();
        }

        @Override
        public Cluster create(Path directory, int nodes, long seed, boolean kafka) throws IOException {
            return NamespaceCluster.create(directory, nodes, seed, kafka);
        }
    }

    private final Namespaces namespaces;
    private final ProcessCluster processes;
    private final Map<String, PacketFilter> filters = new LinkedHashMap<>();
    private final LinkProxies proxies;
    private int cuts;

    private NamespaceCluster(Path directory, int size, long seed, boolean kafka) throws IOException {
        try {
            List<String> ids = ids(size);
            this.namespaces = Namespaces.make(prefix, ids);
            List<NodeLayout> layouts = new ArrayList<>();
            Map<String, String> addresses = new LinkedHashMap<>();
            for (int i = 0; i < size; i++) {
                String id = ids.get(i);
                String address = namespaces.address(i);
                Path home = Files.createDirectories(directory.resolve(id));
                Path data = makeDisk(id, home).resolve("data");
                List<String> inside = namespaces.inside(id);
                addresses.put(id, address);
                links.add(id, address);
                filters.put(id, new PacketFilter(inside));
                layouts.add(new NodeLayout(id, home, data, address, CLIENT_PORT, PEER_PORT, HTTP_PORT, inside));
            }
            links.add(CLIENTS, namespaces.clients());
            this.proxies = new LinkProxies(namespaces.clients(), PEER_PORT, addresses, namespaces::inside);
            this.processes = new ProcessCluster(
                    LocalCluster.create(directory, layouts, NodeSettings.isolated(size, seed, kafka)));
        } catch (IOException | RuntimeException e) {
            removeAfter(e);
            throw e;
        }
    }

    /**
     * Creates a cluster without starting its nodes. What a harness that no longer runs has left on this machine is removed first.
     *
     * @param directory absent or empty
     */
    static NamespaceCluster create(Path directory, int size, long seed, boolean kafka) throws IOException {
        ResourceCleanup.remove(ResourcePrefix::orphan);
        return new NamespaceCluster(directory.toAbsolutePath().normalize(), size, seed, kafka);
    }

    @Override
    public String kind() {
        return KIND;
    }

    @Override
    public List<Node> nodes() {
        return processes.nodes();
    }

    @Override
    public <A> Optional<A> ability(Class<A> ability) {
        return ability.isInstance(this) ? Optional.of(ability.cast(this)) : processes.ability(ability);
    }

    @Override
    public void start(Node node) throws IOException {
        processes.start(node);
    }

    @Override
    public void awaitReady(Duration timeout) throws IOException, InterruptedException {
        processes.awaitReady(timeout);
    }

    @Override
    public boolean can(Class<? extends Trouble> trouble) {
        return PacketFilter.can(trouble) || LinkProxy.can(trouble);
    }

    @Override
    void applyLinks() throws IOException {
        for (Map.Entry<String, PacketFilter> filter : filters.entrySet()) {
            filter.getValue().set(links.filters(filter.getKey()));
        }
        proxies.set(links.proxies());
    }

    /** Returns the command that runs its arguments on the node's network. */
    List<String> inside(Node node) {
        return namespaces.inside(node.id());
    }

    @Override
    Processes processes() {
        return processes;
    }

    /** Every other time only: the nodes that do see their disks fail must still not acknowledge anything that is lost. */
    @Override
    boolean pausesBeforePowerCut() {
        return cuts++ % 2 == 0;
    }

    @Override
    void closeNodes() throws IOException {
        proxies.close();
        processes.close();
    }
}
