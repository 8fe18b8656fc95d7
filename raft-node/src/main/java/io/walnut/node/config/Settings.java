package io.walnut.node.config;

import io.walnut.text.BooleanText;
import io.walnut.units.ByteSize;
import io.walnut.units.TimeSpan;
import java.net.URI;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * All keys of the configuration, with their defaults and ranges, except for {@code cluster.peers}, which {@link PeerList} parses.
 */
final class Settings {
    static final String VARIABLE_PREFIX = "WALNUT_";
    static final String PEERS_KEY = "cluster.peers";

    private static final Pattern ID = Pattern.compile("[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?");
    private static final long KIB = 1L << 10;
    private static final long MIB = 1L << 20;
    private static final long GIB = 1L << 30;

    static final Setting<String> NODE_ID = new Setting<>(
            "node.id", null, Settings::id, "name of this node, one of the ids in cluster.peers unless it joins");
    static final Setting<Path> DATA_DIR = new Setting<>(
            "node.data-dir", null, Settings::path, "directory for the log and snapshots, used by this process alone");
    static final Setting<String> BIND_HOST =
            new Setting<>("node.bind-host", "0.0.0.0", Settings::text, "address that all ports listen on");
    static final Setting<String> MACHINE = new Setting<>(
            "node.machine",
            "none",
            Settings::place,
            "name of the machine that this node runs on, for the alarm shared-machine");
    static final Setting<String> ZONE =
            new Setting<>("node.zone", "none", Settings::place, "name of this node's zone, for the alarm shared-zone");
    static final Setting<Duration> STOP_DELAY = new Setting<>(
            "node.stop-delay",
            "0s",
            zeroOrDuration(Duration.ofMillis(1), Duration.ofMinutes(5)),
            "how long a stopping node still serves as a follower, so that load balancers and clients can turn away");
    static final Setting<String> CLUSTER_ID =
            new Setting<>("cluster.id", null, Settings::id, "name or UUID of the cluster, the same on all nodes");
    static final Setting<NodeConfig.Join> JOIN = new Setting<>(
            "cluster.join",
            "never",
            Settings::join,
            "when an empty node waits for an existing cluster instead of bootstrapping one: never, unlisted or always");
    static final Setting<Boolean> OVERRIDE_ADDRESSES = new Setting<>(
            "cluster.override-addresses",
            "false",
            Settings::bool,
            "whether cluster.peers takes precedence over addresses given to 'walnut cluster add'");
    static final Setting<Integer> CLIENT_PORT =
            new Setting<>("client.port", "7420", Settings::port, "gRPC for clients");
    static final Setting<Integer> PEER_PORT = new Setting<>("peer.port", "7421", Settings::port, "Raft between nodes");
    static final Setting<Integer> HTTP_PORT =
            new Setting<>("http.port", "7422", Settings::port, "health, metrics and the console");
    static final Setting<Optional<ConsoleConfig.Shows>> CONSOLE = new Setting<>(
            "http.console",
            "auto",
            ConsoleConfig::parseShows,
            "what the console and its API show: none, cluster or all; auto is all with TLS, and cluster without");
    static final Setting<Set<String>> HTTP_HOSTS = new Setting<>(
            "http.hosts",
            "none",
            ConsoleConfig::parseHosts,
            "further host names, separated by commas, by which clients may reach the console and rest.port without TLS");
    static final Setting<Integer> REST_PORT =
            new Setting<>("rest.port", "0", integer(0, 65_535), "port for records over HTTP, usually 7425; 0 for none");
    static final Setting<Set<String>> REST_ORIGINS = new Setting<>(
            "rest.origins",
            "none",
            RestConfig::parseOrigins,
            "origins, separated by commas, whose web pages may use rest.port");
    static final Setting<Integer> METRICS_CURSORS = new Setting<>(
            "metrics.cursors",
            "1000",
            integer(0, 10_000),
            "most cursors and Kafka groups whose lag has series of its own; the worst ones come first");
    static final Setting<Integer> KAFKA_PORT =
            new Setting<>("kafka.port", "0", integer(0, 65_535), "port for Kafka clients, usually 7423; 0 for none");
    static final Setting<Optional<String>> KAFKA_ADDRESS = new Setting<>(
            "kafka.address",
            "auto",
            text -> KafkaConfig.checkAddress(text, "auto"),
            "host or host:port at which clients reach kafka.port; auto is the host of this node's client address");
    static final Setting<Integer> KAFKA_EXTERNAL_PORT = new Setting<>(
            "kafka.external-port", "0", integer(0, 65_535), "port for Kafka clients in a second network; 0 for none");
    static final Setting<Optional<String>> KAFKA_EXTERNAL_ADDRESS = new Setting<>(
            "kafka.external-address",
            "none",
            text -> KafkaConfig.checkAddress(text, "none"),
            "host or host:port at which clients reach kafka.external-port");
    static final Setting<Boolean> KAFKA_AUTO_CREATE = new Setting<>(
            "kafka.auto-create", "true", Settings::bool, "whether a Kafka client may create a topic by using it");
    static final Setting<Integer> KAFKA_PARTITIONS =
            new Setting<>("kafka.partitions", "1", integer(1, 10_000), "default number of partitions of a new topic");
    static final Setting<String> KAFKA_RACK = new Setting<>(
            "kafka.rack",
            "none",
            text -> text.equals("none") ? "" : id(text),
            "rack or zone of this node, so that Kafka consumers can read from a node near them");
    static final Setting<String> KAFKA_MIN_TLS = new Setting<>(
            "kafka.min-tls-version",
            "1.3",
            KafkaConfig::checkTlsVersion,
            "oldest version of TLS that the Kafka ports accept: 1.2 or 1.3");

    static final Setting<Long> SEGMENT_SIZE =
            new Setting<>("wal.segment-size", "64MiB", bytes(16 * MIB, GIB), "size of a segment file");
    static final Setting<Integer> OPEN_SEGMENTS = new Setting<>(
            "wal.open-segments",
            "512",
            integer(1, 1_000_000),
            "sealed segment files that are kept open and mapped; others are opened when they are read");
    static final Setting<Long> RECORD_SIZE = new Setting<>(
            "limits.record-size", "1MiB", bytes(KIB, 16 * MIB), "largest record, including its key and headers");
    static final Setting<Long> BATCH_SIZE =
            new Setting<>("limits.batch-size", "4MiB", bytes(KIB, 16 * MIB), "largest batch of one append");
    static final Setting<Long> ENTRY_SIZE = new Setting<>(
            "limits.entry-size", "4MiB", bytes(4 * KIB, 32 * MIB), "batch bytes that are gathered into one Raft entry");
    static final Setting<Long> IN_FLIGHT_SIZE = new Setting<>(
            "limits.in-flight-size",
            "64MiB",
            bytes(MIB, 4 * GIB),
            "bytes of appends accepted and not yet answered; as many again may wait, more fail with OVERLOADED");
    static final Setting<Integer> HEAP_PERCENT = new Setting<>(
            "limits.heap-percent",
            "60",
            integer(1, 70),
            "share of the heap for logs, cursors, producers and other state; more fails with HEAP_FULL");
    static final Setting<Duration> PRODUCER_IDLE_TIME = new Setting<>(
            "producers.idle-time",
            "1d",
            duration(Duration.ofSeconds(1), Duration.ofDays(3650)),
            "time without appends after which a log forgets a producer that has no name");
    static final Setting<Duration> ERASE_WITHIN = new Setting<>(
            "storage.erase-within",
            "0s",
            zeroOrDuration(Duration.ofSeconds(10), Duration.ofDays(3650)),
            "time within which removed records leave the files and the archive; 0s for no deadline");
    static final Setting<Duration> KEEP_DELETED = new Setting<>(
            "storage.keep-deleted",
            "1d",
            zeroOrDuration(Duration.ofSeconds(1), Duration.ofDays(3650)),
            "time for which a deleted log or topic can be brought back; 0s for none");
    static final Setting<Optional<SkipRequest>> SKIP_ENTRY = new Setting<>(
            "raft.skip-entry",
            "none",
            noneOr(text -> SkipRequest.parse(text.strip())),
            "entry that no member can apply, and that the cluster is to skip if it was never acknowledged");
    static final Setting<Optional<String>> REFUSE_COMMANDS = new Setting<>(
            "raft.refuse-commands",
            "none",
            noneOr(String::strip),
            "kinds of commands that the leader does not write because they cannot be applied, separated by commas");
    static final Setting<Duration> FINALIZE_AFTER = new Setting<>(
            "upgrade.finalize-after",
            "1d",
            duration(Duration.ofSeconds(1), Duration.ofDays(3650)),
            "time from the upgrade of the last member until the state switches to the new version");
    static final Setting<Integer> IN_FLIGHT_ENTRIES =
            new Setting<>("append.in-flight-entries", "8", integer(1, 256), "Raft entries of appends in flight");
    static final Setting<Duration> APPEND_TIMEOUT = new Setting<>(
            "append.timeout",
            "10s",
            duration(Duration.ofMillis(100), Duration.ofMinutes(10)),
            "longest time for an append if the client sets no shorter deadline");
    static final Setting<Long> SNAPSHOT_BYTES = new Setting<>(
            "snapshot.every-bytes",
            "256MiB",
            bytes(64 * KIB, 1024 * GIB),
            "applied bytes after which a snapshot is taken");
    static final Setting<Duration> SNAPSHOT_EVERY = new Setting<>(
            "snapshot.every",
            "10m",
            duration(Duration.ofSeconds(1), Duration.ofDays(7)),
            "time after which a snapshot is taken if anything was applied");
    static final long DEFAULT_SNAPSHOT_SEND_RATE = 256 * MIB;
    static final Setting<Long> SNAPSHOT_SEND_RATE = new Setting<>(
            "snapshot.send-rate",
            ByteSize.print(DEFAULT_SNAPSHOT_SEND_RATE),
            zeroOrBytes(MIB, 1024 * GIB),
            "bytes per second at which a leader sends snapshots, to all followers together; 0 for no limit");
    static final int DEFAULT_HEAP_BATCHES = 500_000;
    static final Setting<Integer> HEAP_BATCHES = new Setting<>(
            "index.heap-batches",
            String.valueOf(DEFAULT_HEAP_BATCHES),
            integer(10, 1_000_000_000),
            "batches after which their index is moved from the heap into a file");
    static final Setting<Duration> ELECTION_TIMEOUT = new Setting<>(
            "raft.election-timeout",
            "500ms",
            duration(Duration.ofMillis(100), Duration.ofMinutes(1)),
            "a node that hears nothing from a leader stands for election after once to twice this time");

    static final Setting<Long> CLIENT_BYTES = new Setting<>(
            "quota.client-bytes",
            "0",
            bytes(0, 1024 * GIB),
            "bytes per second that one client may append, and as many that it may read; 0 for no limit");
    static final Setting<Integer> CLIENT_REQUESTS = new Setting<>(
            "quota.client-requests",
            "0",
            integer(0, 100_000_000),
            "calls and batches per second that one client may send; 0 for no limit");
    static final Setting<Long> CATCH_UP_BYTES = new Setting<>(
            "quota.catch-up-bytes",
            "0",
            bytes(0, 1024 * GIB),
            "bytes per second that this node sends to all readers that are far behind the end of their log; 0 for no limit");

    static final Setting<Integer> CONNECTIONS = new Setting<>(
            "limits.connections",
            "10000",
            integer(1, 1_000_000),
            "connections of clients; beyond that, the client with the most loses one");
    static final Setting<Integer> CONNECTION_CALLS = new Setting<>(
            "limits.connection-calls",
            "16384",
            integer(1, 1_000_000),
            "open calls of one connection; more fail with OVERLOADED");
    static final Setting<Integer> VERSION = new Setting<>(
            "config.version",
            "1",
            integer(1, 2),
            "2 refuses plaintext beyond loopback unless tls.allow-plaintext is set");
    static final Setting<Optional<Path>> TLS_DIR =
            optionalPath("tls.dir", "directory with ca.crt, tls.crt and tls.key; turns on TLS on all ports");
    static final Setting<Optional<Path>> TLS_CA =
            optionalPath("tls.ca", "certificates of the trusted CAs, instead of ca.crt");
    static final Setting<Optional<Path>> TLS_CERT =
            optionalPath("tls.cert", "certificate of this node, instead of tls.crt");
    static final Setting<Optional<Path>> TLS_KEY = optionalPath("tls.key", "key of this node, instead of tls.key");
    static final Setting<Boolean> ALLOW_PLAINTEXT = new Setting<>(
            "tls.allow-plaintext", "false", Settings::bool, "whether a node without TLS may listen beyond loopback");
    static final Setting<Optional<Path>> ACCESS_FILE =
            optionalPath("access.file", "rights, tokens and revocations; needs TLS");
    static final Setting<Optional<Path>> AUDIT_FILE = new Setting<>(
            "audit.file",
            "auto",
            Settings::pathOrNone,
            "log of changes and refusals; auto is audit.log in the data directory with TLS, and none without");

    static final Setting<Optional<String>> TIER_LOCATION = new Setting<>(
            "tier.location",
            "none",
            noneOr(ObjectStoreConfig::checkLocation),
            "where archived records are stored: s3://BUCKET/PREFIX, or a directory that all members share");
    static final Setting<Duration> TIER_INTERVAL = new Setting<>(
            "tier.interval",
            "1s",
            duration(Duration.ofMillis(20), Duration.ofMinutes(1)),
            "how often the leader looks for records to archive");
    static final Setting<Long> TIER_PACK_SIZE = new Setting<>(
            "tier.pack-size",
            "32MiB",
            bytes(4 * KIB, 128 * MIB),
            "size of the objects that the leader writes; at most a 32nd of the heap is used");
    static final Setting<Long> TIER_BLOCK_SIZE = new Setting<>(
            "tier.block-size", "1MiB", bytes(256, 8 * MIB), "size of the parts in which new objects will be read");
    static final Setting<Integer> TIER_UPLOADS = new Setting<>(
            "tier.uploads",
            "3",
            integer(1, TierConfig.MAX_UPLOADS),
            "objects that the leader uploads at a time; each is in its heap");
    static final Setting<Duration> TIER_MAX_DELAY = new Setting<>(
            "tier.max-delay",
            "10m",
            duration(Duration.ofMillis(20), Duration.ofDays(7)),
            "longest time for which records that are due wait for others to fill an object");
    static final Setting<Duration> TIER_DELETE_DELAY = new Setting<>(
            "tier.delete-delay",
            "24h",
            duration(Duration.ofMillis(100), Duration.ofDays(365)),
            "how long an unused object stays in the store, for backups in progress and members that lag");
    static final Setting<Duration> TIER_READ_TIMEOUT = new Setting<>(
            "tier.read-timeout",
            "10s",
            duration(Duration.ofMillis(100), Duration.ofMinutes(10)),
            "longest time for which a reader waits for one block from the store");
    static final Setting<Long> TIER_CACHE_SIZE = new Setting<>(
            "tier.cache-size",
            "128MiB",
            bytes(4 * KIB, 64 * GIB),
            "heap for archived blocks and read-ahead; at most a 12th of the heap is used");
    static final Setting<Long> TIER_SCRUB_RATE = new Setting<>(
            "tier.scrub-rate",
            "1MiB",
            bytes(0, GIB),
            "bytes per second that the leader downloads to verify the archive; 0 for no scrub");
    static final Setting<Duration> TIER_SCRUB_INTERVAL = new Setting<>(
            "tier.scrub-interval",
            "30d",
            duration(Duration.ofMillis(100), Duration.ofDays(365)),
            "shortest time between the starts of two such scrubs by one node");
    static final Setting<Boolean> TIER_COPY_INHERITED = new Setting<>(
            "tier.copy-inherited",
            "true",
            Settings::bool,
            "whether a cluster that has taken over from another one copies the archive, which that one could delete");
    static final Setting<Optional<String>> TIER_S3_ENDPOINT = new Setting<>(
            "tier.s3.endpoint",
            "none",
            noneOr(S3Config::checkEndpoint),
            "https://HOST:PORT of a store other than Amazon S3");
    static final Setting<Optional<String>> TIER_S3_REGION =
            new Setting<>("tier.s3.region", "none", noneOr(Settings::id), "region of the bucket");
    static final Setting<Boolean> TIER_S3_PATH_STYLE = new Setting<>(
            "tier.s3.path-style",
            "true",
            Settings::bool,
            "whether URLs name the bucket in the path, rather than in the host name");
    static final Setting<Optional<Path>> TIER_S3_CA =
            optionalPath("tier.s3.ca", "PEM file with the CAs to trust for the store, instead of those of the JDK");
    static final Setting<S3Config.CredentialSource> TIER_S3_CREDENTIALS = new Setting<>(
            "tier.s3.credentials",
            "static",
            S3Config.CredentialSource::parse,
            "source of credentials: static, web-identity, container or instance");
    static final Setting<Optional<Path>> TIER_S3_ACCESS_KEY_FILE =
            optionalPath("tier.s3.access-key-file", "file with the id of a static access key");
    static final Setting<Optional<Path>> TIER_S3_SECRET_KEY_FILE =
            optionalPath("tier.s3.secret-key-file", "file with the secret of a static access key");
    static final Setting<Duration> TIER_S3_TIMEOUT = new Setting<>(
            "tier.s3.timeout",
            "1m",
            duration(Duration.ofMillis(100), Duration.ofMinutes(10)),
            "longest time for one attempt of a request to the store");
    static final Setting<Optional<Path>> TIER_KEY_FILE =
            optionalPath("tier.encryption.key-file", "file with the keys that encrypt archived records");
    static final Setting<Boolean> TIER_READ_UNENCRYPTED = new Setting<>(
            "tier.encryption.read-unencrypted",
            "false",
            Settings::bool,
            "whether to accept objects that were archived before encryption was turned on");

    static final Setting<Optional<URI>> TRACING_ENDPOINT = new Setting<>(
            "tracing.endpoint",
            "none",
            TracingConfig::endpoint,
            "URL of a receiver of OTLP over HTTP, such as http://localhost:4318; turns on tracing");
    static final Setting<Integer> TRACING_SAMPLE_RATE = new Setting<>(
            "tracing.sample-rate",
            "10",
            integer(0, 1_000_000),
            "appends per second that the leader traces among those without a trace context");
    static final Setting<Integer> TRACING_MAX_RATE = new Setting<>(
            "tracing.max-rate",
            "1000",
            integer(1, 1_000_000),
            "most appends per second that the leader traces at the request of clients");

    /**
     * Keys that the first release did not know. A configuration with one of them was not written for it. The keys for changes of
     * membership are left out, because operators must add them to existing files, and the node must still start afterwards.
     */
    static final List<Setting<?>> ADDED_LATER = List.of(
            CONSOLE,
            HTTP_HOSTS,
            REST_PORT,
            KAFKA_PORT,
            CLIENT_BYTES,
            CLIENT_REQUESTS,
            CATCH_UP_BYTES,
            CONNECTIONS,
            CONNECTION_CALLS,
            TLS_DIR,
            TLS_CA,
            TLS_CERT,
            TLS_KEY,
            ALLOW_PLAINTEXT,
            ACCESS_FILE,
            AUDIT_FILE,
            TRACING_ENDPOINT,
            TRACING_SAMPLE_RATE,
            TRACING_MAX_RATE);

    static final List<Setting<?>> ALL = List.of(
            NODE_ID,
            DATA_DIR,
            BIND_HOST,
            MACHINE,
            ZONE,
            STOP_DELAY,
            CLUSTER_ID,
            JOIN,
            OVERRIDE_ADDRESSES,
            CLIENT_PORT,
            PEER_PORT,
            HTTP_PORT,
            CONSOLE,
            HTTP_HOSTS,
            REST_PORT,
            REST_ORIGINS,
            METRICS_CURSORS,
            KAFKA_PORT,
            KAFKA_ADDRESS,
            KAFKA_EXTERNAL_PORT,
            KAFKA_EXTERNAL_ADDRESS,
            KAFKA_AUTO_CREATE,
            KAFKA_PARTITIONS,
            KAFKA_RACK,
            KAFKA_MIN_TLS,
            SEGMENT_SIZE,
            OPEN_SEGMENTS,
            ERASE_WITHIN,
            KEEP_DELETED,
            RECORD_SIZE,
            BATCH_SIZE,
            ENTRY_SIZE,
            IN_FLIGHT_SIZE,
            CONNECTIONS,
            CONNECTION_CALLS,
            HEAP_PERCENT,
            PRODUCER_IDLE_TIME,
            FINALIZE_AFTER,
            IN_FLIGHT_ENTRIES,
            APPEND_TIMEOUT,
            SNAPSHOT_BYTES,
            SNAPSHOT_EVERY,
            SNAPSHOT_SEND_RATE,
            HEAP_BATCHES,
            ELECTION_TIMEOUT,
            SKIP_ENTRY,
            REFUSE_COMMANDS,
            CLIENT_BYTES,
            CLIENT_REQUESTS,
            CATCH_UP_BYTES,
            TLS_DIR,
            TLS_CA,
            TLS_CERT,
            TLS_KEY,
            ALLOW_PLAINTEXT,
            ACCESS_FILE,
            AUDIT_FILE,
            TRACING_ENDPOINT,
            TRACING_SAMPLE_RATE,
            TRACING_MAX_RATE,
            TIER_LOCATION,
            TIER_INTERVAL,
            TIER_PACK_SIZE,
            TIER_BLOCK_SIZE,
            TIER_UPLOADS,
            TIER_MAX_DELAY,
            TIER_DELETE_DELAY,
            TIER_READ_TIMEOUT,
            TIER_CACHE_SIZE,
            TIER_SCRUB_RATE,
            TIER_SCRUB_INTERVAL,
            TIER_COPY_INHERITED,
            TIER_S3_ENDPOINT,
            TIER_S3_REGION,
            TIER_S3_PATH_STYLE,
            TIER_S3_CA,
            TIER_S3_CREDENTIALS,
            TIER_S3_ACCESS_KEY_FILE,
            TIER_S3_SECRET_KEY_FILE,
            TIER_S3_TIMEOUT,
            TIER_KEY_FILE,
            TIER_READ_UNENCRYPTED,
            VERSION);

    /** Variables that are not settings of a node. The launchers, the client, logging, tests and the Compose file use them. */
    static final Set<String> OTHER_VARIABLES = Set.of(
            "WALNUT_HEAP",
            "WALNUT_CLIENT_HEAP",
            "WALNUT_JAVA_OPTS",
            "WALNUT_CLIENT_JAVA_OPTS",
            "WALNUT_CLIENT_CACHE",
            "WALNUT_AOT_CACHE",
            "WALNUT_NODE_JAVA_OPTS",
            "WALNUT_ENDPOINTS",
            "WALNUT_CLIENT_TLS_DIR",
            "WALNUT_CLIENT_TLS_CA",
            "WALNUT_CLIENT_TLS_CERT",
            "WALNUT_CLIENT_TLS_KEY",
            "WALNUT_ACCESS_TOKEN",
            "WALNUT_ACCESS_TOKEN_FILE",
            "WALNUT_LOGIN_FILE",
            "WALNUT_PROGRAM",
            "WALNUT_BUILD_PORT",
            "WALNUT_WAL_BACKEND",
            "WALNUT_LOG_LEVEL",
            "WALNUT_LOG_FORMAT",
            "WALNUT_RAFT_LOG_LEVEL",
            "WALNUT_KAFKA_LOG_LEVEL",
            "WALNUT_IMAGE",
            "WALNUT_TEST_KUBECONFIG");

    /** Short forms of variables, in addition to the regular names. */
    static final Map<String, String> VARIABLE_ALIASES =
            Map.of("WALNUT_DATA_DIR", DATA_DIR.key(), "WALNUT_BIND_HOST", BIND_HOST.key());

    private Settings() {}

    /** Checks the name of a node or a cluster, which is used in metrics and file names. */
    static String id(String text) {
        if (!ID.matcher(text).matches()) {
            throw new IllegalArgumentException("expected 1 to 64 letters, digits, '-', '_' or '.', beginning and ending"
                    + " with a letter or digit");
        }
        return text;
    }

    private static String place(String text) {
        if (!text.matches("[A-Za-z0-9._-]{1,253}")) {
            throw new IllegalArgumentException("expected none, or 1 to 253 letters, digits, '-', '_' or '.'");
        }
        return text.equals("none") ? "" : text;
    }

    static int port(String text) {
        return integer(1, 65_535).apply(text);
    }

    private static String text(String text) {
        if (text.isBlank()) {
            throw new IllegalArgumentException("expected a host name or an address");
        }
        return text.strip();
    }

    private static NodeConfig.Join join(String text) {
        return switch (text.strip().toLowerCase(Locale.ROOT)) {
            case "never" -> NodeConfig.Join.NEVER;
            case "unlisted" -> NodeConfig.Join.UNLISTED;
            case "always" -> NodeConfig.Join.ALWAYS;
            default -> throw new IllegalArgumentException("expected never, unlisted or always");
        };
    }

    private static boolean bool(String text) {
        return BooleanText.parse(text).orElseThrow(() -> new IllegalArgumentException("expected true or false"));
    }

    private static Setting<Optional<Path>> optionalPath(String key, String meaning) {
        return new Setting<>(key, "none", Settings::pathOrNone, meaning);
    }

    private static Optional<Path> pathOrNone(String text) {
        return text.equals("none") ? Optional.empty() : Optional.of(path(text));
    }

    private static <T> Function<String, Optional<T>> noneOr(Function<String, T> check) {
        return text -> text.equals("none") ? Optional.empty() : Optional.of(check.apply(text));
    }

    private static Path path(String text) {
        try {
            if (!text.isBlank()) {
                return Path.of(text);
            }
        } catch (InvalidPathException e) {
            throw new IllegalArgumentException("expected a path: " + e.getReason(), e);
        }
        throw new IllegalArgumentException("expected a path");
    }

    private static Function<String, Integer> integer(int min, int max) {
        return text -> {
            try {
                int value = Integer.parseInt(text.strip());
                if (value >= min && value <= max) {
                    return value;
                }
            } catch (NumberFormatException e) {
                throw new IllegalArgumentException("expected a number from " + min + " to " + max, e);
            }
            throw new IllegalArgumentException("expected a number from " + min + " to " + max);
        };
    }

    private static Function<String, Long> bytes(long min, long max) {
        return text -> {
            long value = ByteSize.parse(text);
            if (value < min || value > max) {
                throw new IllegalArgumentException(
                        "expected a size from " + ByteSize.print(min) + " to " + ByteSize.print(max));
            }
            return value;
        };
    }

    private static Function<String, Long> zeroOrBytes(long min, long max) {
        return text ->
                ByteSize.parse(text) == 0 ? Long.valueOf(0) : bytes(min, max).apply(text);
    }

    private static Function<String, Duration> zeroOrDuration(Duration min, Duration max) {
        return text -> {
            if (text.strip().endsWith("M")) {
                throw new IllegalArgumentException("M could mean minutes or months; use m for minutes, or d for days");
            }
            return text.equals("0") || TimeSpan.parse(text).isZero()
                    ? Duration.ZERO
                    : duration(min, max).apply(text);
        };
    }

    private static Function<String, Duration> duration(Duration min, Duration max) {
        return text -> {
            Duration value = TimeSpan.parse(text);
            if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
                throw new IllegalArgumentException(
                        "expected a duration from " + TimeSpan.print(min) + " to " + TimeSpan.print(max));
            }
            return value;
        };
    }
}
