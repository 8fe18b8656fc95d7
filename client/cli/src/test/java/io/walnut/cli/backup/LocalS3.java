package io.walnut.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** The bucket "bucket" on loopback. Checks signatures of version 4, and lists two objects per page. One thread serves it. */
final class LocalS3 implements AutoCloseable {
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0);
    private static final String SECRET = "a/secret+key";
    private static final Pattern AUTHORIZATION =
            Pattern.compile("AWS4-HMAC-SHA256 Credential=id/(\\S+), ?SignedHeaders=(\\S+), ?Signature=(\\w+)");

    /** The statuses with which the next requests fail; 0 closes the connection. */
    final Queue<Integer> failures = new ConcurrentLinkedQueue<>();

    /** Whether uploads need a checksum, as in a bucket with a default retention period. */
    volatile boolean objectLock;

    /** Requests with a method and key that match, such as "PUT blocks/.*", are never answered. */
    volatile String hanging = "";

    /** Counts the requests that hang. */
    final Semaphore hung = new Semaphore(0);

    final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();
    private final HttpServer server;

    LocalS3() throws IOException {
        this(HttpServer.create(ANY_PORT, 0));
    }

    /** Serves HTTPS with the files tls.crt and tls.key of a directory. */
    static LocalS3 withTls(Path identity) throws Exception {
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

    String endpoint() {
        return (server instanceof HttpsServer ? "https" : "http") + "://127.0.0.1:"
                + server.getAddress().getPort();
    }

    Map<String, String> variables() {
        return new HashMap<>(
                Map.of("AWS_ENDPOINT_URL", endpoint(), "AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", SECRET));
    }

    private void serve(HttpExchange exchange) throws IOException {
        byte[] body = exchange.getRequestBody().readAllBytes();
        String path = exchange.getRequestURI().getPath();
        String key = path.replaceFirst("^/bucket/?", "");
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
            answer(exchange, 200, list(query(exchange)).getBytes(UTF_8));
        } else if (exchange.getRequestMethod().equals("PUT")) {
            put(exchange, key, body);
        } else if (exchange.getRequestMethod().equals("DELETE")) {
            objects.remove(key);
            exchange.sendResponseHeaders(204, -1);
        } else if (objects.containsKey(key)) {
            answer(exchange, 200, objects.get(key));
        } else {
            error(exchange, 404, "NoSuchKey");
        }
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
                Archive.hash(body));
        byte[] key = ("AWS4" + SECRET).getBytes(UTF_8);
        for (String scope : parts.group(1).split("/", -1)) {
            key = Hashing.hmacSha256(key).hashString(scope, UTF_8).asBytes();
        }
        String signed = String.join(
                "\n",
                "AWS4-HMAC-SHA256",
                headers.getFirst("x-amz-date"),
                parts.group(1),
                Archive.hash(request.getBytes(UTF_8)));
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
