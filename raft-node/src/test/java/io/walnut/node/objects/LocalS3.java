package io.walnut.node.objects;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.config.S3Config;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** The bucket "bucket" on loopback. Checks signatures of version 4, and lists two objects per page. One thread serves it. */
public final class LocalS3 implements AutoCloseable {
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);
    private static final String VERSION_ID = "v7";
    static final String SECRET = "a/secret+key";
    private static final Pattern AUTHORIZATION =
            Pattern.compile("AWS4-HMAC-SHA256 Credential=id/(\\S+), ?SignedHeaders=(\\S+), ?Signature=(\\w+)");

    /** The statuses with which the next requests fail; 0 closes the connection. */
    public final Queue<Integer> failures = new ConcurrentLinkedQueue<>();

    /** Whether uploads need a checksum, as in a bucket with a default retention period. */
    public volatile boolean objectLock;

    /** Requests with a method and key that match, such as "PUT blocks/.*", are never answered. */
    public volatile String hanging = "";

    /** Counts the requests that hang. */
    public final Semaphore hung = new Semaphore(0);

    public final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();
    /** The session token of the last request, or an empty string. */
    volatile String sessionToken = "";

    /** Replaces the list of objects, unless it is empty. */
    volatile String listing = "";

    volatile boolean versioned;
    final Queue<String> deleteMarkers = new ConcurrentLinkedQueue<>();

    /** Whether a request for a range gets the whole object. */
    volatile boolean ignoresRanges;

    /** Counts the bytes of objects that were sent. */
    final AtomicLong sentBytes = new AtomicLong();

    private final HttpServer server;

    public static ObjectStore open(String location, Map<String, String> variables) throws IOException {
        return open(location, variables, S3Config.CredentialSource.STATIC, Duration.ofMinutes(1));
    }

    static ObjectStore open(
            String location, Map<String, String> variables, S3Config.CredentialSource source, Duration timeout)
            throws IOException {
        return ObjectStores.openUnencrypted(
                new ObjectStoreConfig(location, S3Config.of(source, true, timeout), Optional.empty(), false),
                variables);
    }

    public LocalS3() throws IOException {
        this(HttpServer.create(ANY_PORT, 0));
    }

    /** Serves HTTPS with the files tls.crt and tls.key of a directory. */
    public static LocalS3 withTls(Path identity) throws Exception {
        X509Certificate certificate =
                Pem.certificates(identity.resolve(Pem.CERTIFICATE_FILE)).getFirst();
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setKeyEntry(
                "store",
                Pem.privateKey(identity.resolve(Pem.KEY_FILE), certificate),
                new char[0],
                new X509Certificate[] {certificate});
        KeyManagerFactory keys = KeyManagerFactory.getInstance("SunX509");
        keys.init(store, new char[0]);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), null, null);
        HttpsServer server = HttpsServer.create(ANY_PORT, 0);
        server.setHttpsConfigurator(new HttpsConfigurator(context));
        return new LocalS3(server);
    }

    private LocalS3(HttpServer server) {
        this.server = server;
        server.createContext("/", exchange -> {
            // The server writes a response in parts, which would wait for delayed acknowledgements on a reused
            // connection.
            exchange.getResponseHeaders().add("Connection", "close");
            String key = exchange.getRequestURI().getPath().replaceFirst("^/bucket/", "");
            if ((exchange.getRequestMethod() + " " + key).matches(hanging)) {
                hung.release();
                return;
            }
            try (exchange) {
                serve(exchange);
            }
        });
        server.start();
    }

    public String endpoint() {
        return (server instanceof HttpsServer ? "https" : "http") + "://127.0.0.1:"
                + server.getAddress().getPort();
    }

    public Map<String, String> variables() {
        return new HashMap<>(
                Map.of("AWS_ENDPOINT_URL", endpoint(), "AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", SECRET));
    }

    private void serve(HttpExchange exchange) throws IOException {
        byte[] body = exchange.getRequestBody().readAllBytes();
        String path = exchange.getRequestURI().getPath();
        String key = path.replaceFirst("^/bucket/?", "");
        sessionToken = Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst("x-amz-security-token"), "");
        Integer failure = failures.poll();
        if (failure != null) {
            exchange.getResponseHeaders().add("Location", path);
            if (failure > 0) {
                error(exchange, failure, "Planned");
            }
        } else if (!isSigned(exchange, body)) {
            error(exchange, 403, "SignatureDoesNotMatch");
        } else if (key.equals(path)) {
            error(exchange, 404, "NoSuchBucket");
        } else if (key.isEmpty()) {
            answer(exchange, 200, (listing.isEmpty() ? list(query(exchange)) : listing).getBytes(UTF_8));
        } else if (exchange.getRequestMethod().equals("PUT")) {
            put(exchange, key, body);
        } else if (exchange.getRequestMethod().equals("DELETE")) {
            delete(exchange, key);
        } else if (objects.containsKey(key)) {
            if (versioned) {
                exchange.getResponseHeaders().add("x-amz-version-id", VERSION_ID);
            }
            get(exchange, objects.get(key));
        } else {
            error(exchange, 404, "NoSuchKey");
        }
    }

    private void delete(HttpExchange exchange, String key) throws IOException {
        boolean ofVersion =
                ("versionId=" + VERSION_ID).equals(exchange.getRequestURI().getQuery());
        if (ofVersion && objectLock) {
            error(exchange, 403, "AccessDenied");
            return;
        }
        if (versioned && !ofVersion) {
            deleteMarkers.add(key);
        }
        objects.remove(key);
        exchange.sendResponseHeaders(204, -1);
    }

    private void get(HttpExchange exchange, byte[] object) throws IOException {
        Matcher range = Pattern.compile("bytes=(\\d+)-(\\d+)")
                .matcher(String.valueOf(exchange.getRequestHeaders().getFirst("Range")));
        if (ignoresRanges || !range.matches()) {
            sentBytes.addAndGet(object.length);
            answer(exchange, 200, object);
            return;
        }
        int from = Integer.parseInt(range.group(1));
        int to = Math.min(object.length, Integer.parseInt(range.group(2)) + 1);
        if (from >= to) {
            error(exchange, 416, "InvalidRange");
            return;
        }
        sentBytes.addAndGet(to - from);
        exchange.getResponseHeaders().add("Content-Range", "bytes " + from + "-" + (to - 1) + "/" + object.length);
        answer(exchange, 206, Arrays.copyOfRange(object, from, to));
    }

    private static String sha256(byte[] bytes) {
        return Hashing.sha256().hashBytes(bytes).toString();
    }

    @SuppressWarnings("deprecation") // S3 prescribes MD5
    private void put(HttpExchange exchange, String key, byte[] body) throws IOException {
        String md5 = exchange.getRequestHeaders().getFirst("Content-MD5");
        if (md5 == null && objectLock) {
            error(exchange, 400, "InvalidRequest");
        } else if (md5 != null
                && !Arrays.equals(
                        Base64.getDecoder().decode(md5),
                        Hashing.md5().hashBytes(body).asBytes())) {
            error(exchange, 400, "BadDigest");
        } else {
            objects.put(key, body);
            exchange.sendResponseHeaders(200, -1);
        }
    }

    private String list(Map<String, String> query) {
        String prefix = URLDecoder.decode(query.getOrDefault("prefix", ""), UTF_8);
        String after = URLDecoder.decode(query.getOrDefault("continuation-token", ""), UTF_8)
                .replace("+/==", "");
        List<String> keys = objects.tailMap(after, false).keySet().stream()
                .filter(key -> key.startsWith(prefix))
                .filter(key -> !query.containsKey("delimiter") || key.indexOf('/', prefix.length()) < 0)
                .toList();
        return "<?xml version=\"1.0\"?>\n<ListBucketResult><IsTruncated>" + (keys.size() > 2) + "</IsTruncated>"
                + (keys.size() > 2 ? "<NextContinuationToken>" + keys.get(1) + "+/==</NextContinuationToken>" : "")
                + keys.stream()
                        .limit(2)
                        .map(key -> "<Contents><Key>" + key + "</Key></Contents>")
                        .collect(Collectors.joining())
                + "</ListBucketResult>";
    }

    private static Map<String, String> query(HttpExchange exchange) {
        Map<String, String> query = new TreeMap<>();
        Pattern.compile("([^&=]+)=([^&]*)")
                .matcher(String.valueOf(exchange.getRequestURI().getRawQuery()))
                .results()
                .forEach(pair -> query.put(pair.group(1), pair.group(2)));
        return query;
    }

    private static boolean isSigned(HttpExchange exchange, byte[] body) {
        var headers = exchange.getRequestHeaders();
        Matcher parts = AUTHORIZATION.matcher(String.valueOf(headers.getFirst("Authorization")));
        if (!parts.matches()) {
            return false;
        }
        String request = String.join(
                "\n",
                exchange.getRequestMethod(),
                exchange.getRequestURI().getRawPath(),
                query(exchange).entrySet().stream().map(Object::toString).collect(Collectors.joining("&")),
                Stream.of(parts.group(2).split(";", -1))
                        .map(name -> name + ":" + headers.getFirst(name) + "\n")
                        .collect(Collectors.joining()),
                parts.group(2),
                "UNSIGNED-PAYLOAD".equals(headers.getFirst("x-amz-content-sha256"))
                        ? "UNSIGNED-PAYLOAD"
                        : sha256(body));
        byte[] key = ("AWS4" + SECRET).getBytes(UTF_8);
        for (String scope : parts.group(1).split("/", -1)) {
            key = Hashing.hmacSha256(key).hashString(scope, UTF_8).asBytes();
        }
        String signed = String.join(
                "\n",
                "AWS4-HMAC-SHA256",
                headers.getFirst("x-amz-date"),
                parts.group(1),
                sha256(request.getBytes(UTF_8)));
        return Hashing.hmacSha256(key).hashString(signed, UTF_8).toString().equals(parts.group(3));
    }

    private static void error(HttpExchange exchange, int status, String code) throws IOException {
        answer(exchange, status, ("<Error><Code>" + code + "</Code></Error>").getBytes(UTF_8));
    }

    private static void answer(HttpExchange exchange, int status, byte[] body) throws IOException {
        exchange.sendResponseHeaders(status, 0);
        exchange.getResponseBody().write(body);
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
