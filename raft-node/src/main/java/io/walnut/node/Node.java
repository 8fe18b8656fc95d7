package io.walnut.node;

import io.walnut.client.Walnut;
import io.walnut.node.config.ConsoleConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.config.PeerConfig;
import io.walnut.node.grpc.GrpcServer;
import io.walnut.node.grpc.admin.AdminServices;
import io.walnut.node.http.Health;
import io.walnut.node.http.HttpPort;
import io.walnut.node.http.api.Api;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.node.raft.LeaderRequests;
import io.walnut.node.raft.MemberReports;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RaftMember;
import io.walnut.node.raft.RaftOptions;
import io.walnut.node.raft.RatisMember;
import io.walnut.node.raft.health.RaftStatus;
import io.walnut.node.raft.members.Seeds;
import io.walnut.node.raft.transport.Peer;
import io.walnut.node.raft.transport.Placement;
import io.walnut.node.rest.RestApi;
import io.walnut.node.rest.wire.RestPort;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.OwnerOnly;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.cluster.ForwardedCalls;
import io.walnut.node.status.StatusPoll;
import io.walnut.node.support.BuildVersion;
import io.walnut.node.task.CriticalSection;
import io.walnut.node.timeline.Activity;
import io.walnut.node.timeline.LagHistory;
import io.walnut.node.timeline.TimelineRecorder;
import io.walnut.text.SystemErrors;
import io.walnut.wal.logs.command.Command;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node, which consists of the data directory, the Raft group, the service layer, and the gRPC, REST, Kafka and HTTP ports. They are
 * opened in this order and closed in reverse.
 */
public final class Node implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Node.class);

    /** The bytes that an entry may have besides its batches. */
    private static final int ENTRY_OVERHEAD_BYTES = 4 * 1024;

    private static final Duration DRAIN = Duration.ofSeconds(2);
    private static final Duration TRANSFER = Duration.ofSeconds(2);
    private static final Duration CALLS = Duration.ofSeconds(1);
    private static final Duration CHECK_ROLE_EVERY = Duration.ofMillis(50);

    private final NodeConfig config;
    private final RaftMember member;
    private final RaftGroupNode raft;
    private final ReplicatedLogs logs;
    private final GrpcServer grpc;
    private final AtomicBoolean stopping = new AtomicBoolean();
    private final OpenParts opened;

    /** Actions that tell clients to use other nodes. */
    private final List<Runnable> onStopping = new CopyOnWriteArrayList<>();

    private Node(NodeConfig config, RatisMember member, ReplicatedLogs logs, GrpcServer grpc, OpenParts opened) {
        this.config = config;
        this.member = member;
        this.raft = member.raft();
        this.logs = logs;
        this.grpc = grpc;
        this.opened = opened;
    }

    /**
     * Starts a node. Returns when all ports are open, but does not wait for a leader.
     *
     * @param onFailure called once if the node fails for good; the process should then end
     * @throws StartException if the node cannot start; the message says what to do
     */
    public static Node start(NodeConfig config, Consumer<Throwable> onFailure) throws StartException {
        return start(config, UnaryOperator.identity(), onFailure);
    }

    /**
     * Like {@link #start(NodeConfig, Consumer)}, for programs that run several nodes in one process and intercept their messages.
     *
     * @param member changes the options of the Raft member that result from the configuration
     */
    public static Node start(NodeConfig config, UnaryOperator<RaftOptions> member, Consumer<Throwable> onFailure)
            throws StartException {
        requireOwnAddress(config.bindHost());
        requireFree(config, "client.port", config.ports().client());
        requireFree(config, "peer.port", config.ports().peer());
        requireFree(config, "http.port", config.ports().http());
        requireFree(config, "rest.port", config.rest().port());
        requireFree(config, "kafka.port", config.kafka().port());
        requireFree(config, "kafka.external-port", config.kafka().externalPort());
        return CriticalSection.call(() -> open(config, member, false, onFailure));
    }

    /** Starts a node without any port, and returns its client as soon as it leads. Closing the client closes the node. */
    static Walnut embed(NodeConfig config, Walnut.Builder client) throws StartException {
        Node node = CriticalSection.call(() -> open(
                config,
                UnaryOperator.identity(),
                true,
                cause -> LOG.error(
                        "data={}: the embedded logs have failed, and must be closed: {}",
                        config.dataDir(),
                        cause.getMessage())));
        try {
            EmbeddedWalnut.awaitReady(node::health, node.raft::failure, config.dataDir());
            return node.grpc.inProcessClient(client, node::close);
        } catch (StartException | RuntimeException | Error e) {
            node.close();
            throw e;
        }
    }

    private static Node open(
            NodeConfig config, UnaryOperator<RaftOptions> member, boolean embedded, Consumer<Throwable> onFailure)
            throws StartException {
        checkRefusedCommands(config);
        OpenParts opened = new OpenParts();
        try {
            DataDirectory directory = opened.add(DataDirectory.open(config.dataDir()));
            // The data directory may be a volume that others can read, and no launcher sets the umask for embedded
            // logs.
            Files.createDirectories(directory.raft(), OwnerOnly.directory(directory.raft()));
            NodeMetrics metrics = new NodeMetrics(opened.add(NodeTracing.start(config)));
            AccessControl access = opened.add(AccessControl.start(config, metrics, InstantSource.system()));
            RaftOptions raftOptions =
                    options(config, directory.raft()).withAccess(access).withWalObserver(metrics.walObserver());
            MemberReports reports = new MemberReports();
            raftOptions = reports.servedBy(NodeTracing.asFollower(member.apply(raftOptions), metrics.tracing));
            LeaderRequests toLeader = new LeaderRequests();
            raftOptions = toLeader.servedBy(raftOptions);
            Optional<ObjectStore> store = config.tierStore().isEmpty()
                    ? Optional.empty()
                    : Optional.of(
                            opened.add(ObjectStores.open(config.tierStore().get())));
            RaftGroupNode raft = opened.add(RaftGroupNode.start(raftOptions, onFailure));
            var resources = new ReplicatedLogs.Resources(
                    Runtime.getRuntime().maxMemory(), raftOptions.groupDirectory(), directory.keys(), store);
            RatisMember ratis = new RatisMember(raft, raftOptions.environment());
            ReplicatedLogs logs = opened.add(new ReplicatedLogs(ratis, resources, config, metrics));
            ClusterOperations cluster =
                    new ClusterOperations(raft, reports, config, BuildVersion.version(), raftOptions.environment());
            NodeService service = opened.add(new NodeService(
                    logs.replica(), logs.leader(), logs::compact, cluster::unfilteredStatus, config, metrics));
            access.useTopics(service.catalog().names());
            access.useStored(logs.replica()::access);
            // Needed even if this node has no console, because the other members ask for its report.
            StatusPoll poll = new StatusPoll(config, cluster, metrics);
            var lagHistory = new LagHistory(
                    service.lag().monitor()::latest, service.catalog().names()::topicOrLog);
            var activity =
                    new Activity(poll, new TimelineRecorder(config.nodeId(), cluster, poll, metrics.load, lagHistory));
            logs.replica().addListener(activity.recorder().listener());
            // A client of its own, so that backups share no connections or retry budget with readers.
            ObjectStore packsForBackups = embedded || config.tierStore().isEmpty()
                    ? null
                    : opened.add(ObjectStores.open(config.tierStore().get()));
            GrpcServer grpc = opened.add(
                    embedded
                            ? GrpcServer.startInProcess(config, service, metrics)
                            : GrpcServer.start(
                                    config,
                                    service,
                                    metrics,
                                    access,
                                    new AdminServices(
                                            raft,
                                            config,
                                            service.imports(),
                                            service.restores(),
                                            service.queues(),
                                            logs.leader().finalizer(),
                                            activity,
                                            logs.tier().admin(),
                                            packsForBackups)));
            Node node = new Node(config, ratis, logs, grpc, opened);
            if (embedded) {
                return node;
            }
            node.onStopping.add(cluster::reportStopping);
            ForwardedCalls forwarded = new ForwardedCalls(config.nodeId(), raft, toLeader, access);
            RestApi rest = new RestApi(
                    config,
                    service,
                    cluster,
                    forwarded,
                    () -> Optional.of(node.health())
                            .filter(health -> !health.ready())
                            .map(Health::reason),
                    metrics);
            if (config.rest().port() != 0) {
                var address =
                        new InetSocketAddress(config.bindHost(), config.rest().port());
                RestPort port = opened.add(RestPort.open(address, RestPort.Limits.of(config), rest, access, metrics));
                opened.<AutoCloseable>add(port::drain);
                node.onStopping.add(port::disableKeepAlive);
                opened.add(service); // closes before the port drains, which would otherwise wait for the tails
                LOG.info("node={} rest={}: serving records over HTTP", config.nodeId(), address.getPort());
            }
            if (config.kafka().port() != 0) {
                KafkaModule.load()
                        .start(
                                new KafkaModule.NodeParts(config, service, cluster, forwarded, access, metrics),
                                opened::add);
                LOG.info(
                        "node={} kafka={}: listening for Kafka clients",
                        config.nodeId(),
                        config.kafka().port());
            }
            opened.add(service.lag().monitor()).start(metrics);
            NodeGauges.register(metrics, raft, logs.leader(), node::health);
            opened.add(activity.recorder()).start();
            // Needed even if this node has no console, because the consoles of the other members ask it about groups.
            Api api = Api.of(config, service, cluster, activity, forwarded);
            opened.add(new HttpPort(
                    new InetSocketAddress(config.bindHost(), config.ports().http()),
                    access,
                    node::health,
                    metrics,
                    Map.of(
                            "version",
                            BuildVersion.version(),
                            "java",
                            Runtime.version().toString()),
                    config.console().shows() == ConsoleConfig.Shows.NONE ? null : api));
            grpc.serving(true);
            LOG.info(
                    "node={} cluster={} data={} client={} peer={} http={}: started",
                    config.nodeId(),
                    config.clusterId(),
                    directory.path(),
                    config.ports().client(),
                    config.ports().peer(),
                    config.ports().http());
            return node;
        } catch (IOException e) {
            opened.close();
            throw new StartException("node " + config.nodeId() + " cannot start: " + e.getMessage(), e);
        } catch (StartException | RuntimeException | Error e) {
            opened.close();
            throw e;
        }
    }

    private static void checkRefusedCommands(NodeConfig config) throws StartException {
        for (String kind : config.refusedCommands()) {
            if (!Command.isKind(kind)) {
                throw new StartException("raft.refuse-commands has '" + kind
                        + "'; expected the kind of a command as the node's last message names it, such as Retain");
            }
            LOG.warn("node={}: writes no command {}, because of raft.refuse-commands", config.nodeId(), kind);
        }
    }

    /** Checked before anything is opened, so that a node does not join its group and then fail because of a port. */
    private static void requireFree(NodeConfig config, String key, int port) throws StartException {
        if (port == 0) {
            return;
        }
        try (ServerSocket socket = new ServerSocket()) {
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(config.bindHost(), port));
        } catch (IOException e) {
            boolean inUse = SystemErrors.isAddressInUse(e);
            throw new StartException(
                    key + " " + port + " on " + config.bindHost() + " cannot be opened: " + e.getMessage() + "; "
                            + (inUse ? "stop the process that uses it, or set " : "set ") + key
                            + (inUse ? " (or node.bind-host)" : " to a port that this user may use"),
                    e);
        }
    }

    private static void requireOwnAddress(String host) throws StartException {
        try {
            InetAddress address = InetAddress.getByName(host);
            if (address.isAnyLocalAddress()
                    || address.isLoopbackAddress()
                    || NetworkInterface.getByInetAddress(address) != null) {
                return;
            }
        } catch (UnknownHostException e) {
            throw new StartException(
                    "node.bind-host " + host
                            + " cannot be resolved; set node.bind-host to an address of this machine, or to 0.0.0.0 for all of"
                            + " them",
                    e);
        } catch (SocketException e) {
            LOG.debug("cannot list the addresses of this machine", e);
            return;
        }
        throw new StartException("node.bind-host " + host
                + " is not an address of this machine; set node.bind-host to one of its addresses, or"
                + " to 0.0.0.0 for all of them");
    }

    public static RaftOptions options(NodeConfig config, Path raftDirectory) {
        return RaftOptions.of(
                        config.nodeId(),
                        config.groupId(),
                        config.peers().stream()
                                .map(peer -> new Peer(
                                        peer.id(),
                                        peer.peer().host(),
                                        peer.peer().port()))
                                .toList(),
                        raftDirectory)
                .withSeeds(new Seeds(
                        config.peers().stream()
                                .collect(Collectors.toMap(
                                        PeerConfig::id, peer -> peer.client().toString())),
                        config.joins(),
                        config.overrideAddresses()))
                .withBindHost(config.bindHost())
                .withPlacement(new Placement(config.machine(), config.zone()))
                .withListenPort(config.ports().peer())
                .withElectionTimeout(config.electionTimeout())
                .withSkipEntry(config.skipEntry())
                .withMaxEntryBytes(
                        Math.max(config.limits().entryBytes(), config.largestBatchBytes()) + ENTRY_OVERHEAD_BYTES)
                // Twice the limit of the batcher. The rest is for commands that create or change logs, which are small.
                .withMaxPendingBytes(2 * config.limits().inFlightBytes())
                .withSegmentBytes(config.segmentBytes())
                .withOpenSegments(config.openSegments())
                .withEraseWithin(config.eraseWithin())
                .withSnapshots(new RaftOptions.Snapshots(
                        config.snapshot().everyBytes(),
                        config.snapshot().every(),
                        config.snapshot().heapBatches(),
                        config.snapshot().sendRate()));
    }

    /** Returns the member of the Raft group, for programs that watch a node in their own process. */
    public RaftMember member() {
        return member;
    }

    /** Returns the current health of this node. Never waits for the disk. */
    public Health health() {
        // A standby that waits for a pack counts as having applied its stored entries, because it is just as useful.
        RaftStatus status = logs.tier().awaitsReplication() ? raft.status().withAllApplied() : raft.status();
        return health(status, stopping.get(), raft.isReadyLeader())
                .withAlarms(raft.health().alarms().active().stream()
                        .map(alarm -> alarm.node() + " " + alarm.kind() + ": "
                                + alarm.kind().advice())
                        .toList());
    }

    /** A node with a hanging disk is live, because a restart does not help, and the node can still serve reads from memory. */
    static Health health(RaftStatus status, boolean stopping, boolean readyLeader) {
        if (status.healthy() && stopping) {
            return new Health(true, true, false, "the node is stopping");
        }
        Optional<String> reason = status.whyNotReady(readyLeader);
        return new Health(status.healthy(), true, reason.isEmpty(), reason.orElse(""));
    }

    /**
     * Stops the node in an orderly way: refuses new appends, waits for the accepted ones, hands leadership to another node, serves
     * for {@code node.stop-delay}, and closes everything. Idempotent.
     */
    public void stop() throws InterruptedException {
        if (!stopping.compareAndSet(false, true)) {
            return;
        }
        LOG.info("node={}: stopping", config.nodeId());
        try {
            grpc.serving(false);
            onStopping.forEach(Runnable::run);
            if (!logs.leader().batcher().drain(DRAIN)) {
                LOG.warn("node={}: some appends were not answered before the node stopped", config.nodeId());
            }
            raft.transferLeadership(TRANSFER);
            serveAsFollower(config.stopDelay());
            grpc.stop(CALLS);
        } finally {
            close();
        }
        LOG.info("node={}: stopped", config.nodeId());
    }

    /** Keeps serving for {@code time}. Returns early if this node is the leader, because it no longer accepts appends. */
    private void serveAsFollower(Duration time) throws InterruptedException {
        long end = System.nanoTime() + time.toNanos();
        while (System.nanoTime() - end < 0 && !raft.isReadyLeader()) {
            Thread.sleep(CHECK_ROLE_EVERY);
        }
    }

    @Override
    public synchronized void close() {
        stopping.set(true);
        // A service may close its embedded logs in an interrupted thread, and the files must be closed all the same.
        CriticalSection.run(opened::close);
    }
}
