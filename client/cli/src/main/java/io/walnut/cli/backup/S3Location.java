package io.walnut.cli.backup;

import com.github.davidmoten.aws.lw.client.Client;
import com.github.davidmoten.aws.lw.client.Credentials;
import com.github.davidmoten.aws.lw.client.HttpMethod;
import com.github.davidmoten.aws.lw.client.MaxAttemptsExceededException;
import com.github.davidmoten.aws.lw.client.Request;
import com.github.davidmoten.aws.lw.client.Response;
import com.github.davidmoten.aws.lw.client.ResponseInputStream;
import com.github.davidmoten.aws.lw.client.xml.XmlElement;
import com.google.common.base.Throwables;
import io.walnut.pem.Pem;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URL;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * Stores objects in a bucket. Connects to its one endpoint and nowhere else: credentials come from variables or files.
 *
 * <p>A request is tried up to five times after connection failures and temporary errors. The region and the endpoint can also come from
 * files.
 */
final class S3Location implements Location {
    private static final Pattern FORM = Pattern.compile("s3://([a-z0-9][a-z0-9.-]+)((?:/[\\w-][\\w.-]*)*)/?");
    private static final Pattern CODE = Pattern.compile("<Code>(\\w+)</Code>");
    private static final Duration CONNECT = Duration.ofSeconds(10);
    private static final Duration REQUEST = Duration.ofMinutes(2);
    private static final int ATTEMPTS = 5;
    private static final int MOST_PAGES = 10_000;
    private static final String CA_BUNDLE = "AWS_CA_BUNDLE";

    /** Includes 400 and 403, with which stores also report idle connections and throttling. */
    private static final Set<Integer> RETRIED_STATUSES = Set.of(400, 403, 408, 429, 500, 502, 503, 504, 509);

    private final String text;
    private final String bucket;
    private final String prefix;
    private final String endpointVariable;
    private final HttpClient http;
    private final Client client;

    S3Location(String text, Map<String, String> variables) throws IOException {
        Matcher parts = FORM.matcher(text);
        if (!parts.matches()) {
            throw new IllegalArgumentException("found the location '" + text
                    + "', expected s3://BUCKET/PREFIX with letters, digits, '.', '_', '-' and '/'");
        }
        Credentials credentials = credentials(variables);
        Optional<String> region = value(variables, "AWS_REGION");
        this.endpointVariable =
                value(variables, "AWS_ENDPOINT_URL_S3").isPresent() ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL";
        String endpoint = value(variables, endpointVariable)
                .or(() -> region.map(name -> "https://s3." + name + ".amazonaws.com"))
                .orElseThrow(() -> new IllegalArgumentException(
                        "set AWS_REGION for Amazon S3, or AWS_ENDPOINT_URL for another store"));
        if (!endpoint.matches("https?://([A-Za-z0-9.-]+|\\[[0-9a-fA-F:]+])(:\\d{1,5})?/?")) {
            throw new IllegalArgumentException(
                    endpointVariable + " must look like https://HOST:PORT, and AWS_REGION like eu-west-1");
        }
        this.text = text;
        // The signature covers the header Host, in which the JDK leaves out a default port.
        this.bucket = endpoint.replaceFirst("/$", "").replaceFirst(endpoint.startsWith("https") ? ":443$" : ":80$", "")
                + "/" + parts.group(1);
        this.prefix = (parts.group(2) + "/").substring(1);
        HttpClient.Builder connections =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(CONNECT);
        String caBundle = variables.getOrDefault(CA_BUNDLE, "");
        if (!caBundle.isEmpty() && endpoint.startsWith("https")) {
            connections.sslContext(trusting(Path.of(caBundle)));
        }
        this.http = connections.build();
        this.client = Client.s3()
                .region(region.orElse("us-east-1"))
                .credentials(credentials)
                .retryMaxAttempts(ATTEMPTS)
                .retryStatusCodes(RETRIED_STATUSES)
                .retryException(failure -> (failure instanceof IOException || failure instanceof UncheckedIOException)
                        && !isBadCertificate(failure)
                        && !Thread.currentThread().isInterrupted())
                .httpClient((url, method, headers, body, _, _) -> exchange(url, method, headers, body))
                .build();
    }

    /** Trusts the certificates in the file instead of those of the JDK, as the AWS command line does. */
    private static SSLContext trusting(Path bundle) throws IOException {
        try {
            KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
            trusted.load(null, null);
            for (X509Certificate certificate : Pem.certificates(bundle)) {
                trusted.setCertificateEntry("ca-" + trusted.size(), certificate);
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(trusted);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (IOException | GeneralSecurityException e) {
            throw new IOException("cannot use " + CA_BUNDLE + ": " + e.getMessage(), e);
        }
    }

    private static Credentials credentials(Map<String, String> variables) throws IOException {
        Optional<String> id = value(variables, "AWS_ACCESS_KEY_ID");
        Optional<String> secret = value(variables, "AWS_SECRET_ACCESS_KEY");
        if (id.isEmpty() || secret.isEmpty()) {
            throw new IllegalArgumentException(
                    "found no credentials for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY,"
                            + " or name files with AWS_ACCESS_KEY_ID_FILE and AWS_SECRET_ACCESS_KEY_FILE");
        }
        return value(variables, "AWS_SESSION_TOKEN")
                .map(token -> Credentials.of(id.get(), secret.get(), token))
                .orElseGet(() -> Credentials.of(id.get(), secret.get()));
    }

    private static Optional<String> value(Map<String, String> variables, String name) throws IOException {
        String file = variables.getOrDefault(name + "_FILE", "");
        String value = (file.isEmpty() ? variables.getOrDefault(name, "") : Pem.text(Path.of(file))).strip();
        if (!value.matches("\\p{Print}*")) { // the JDK would quote the secret in its refusal
            throw new IllegalArgumentException(name + " must be one line of ASCII characters");
        }
        return value.isEmpty() ? Optional.empty() : Optional.of(value);
    }

    @Override
    public void put(String folder, String name, byte[] bytes) throws IOException {
        check(send(object(folder, name)
                .method(HttpMethod.PUT)
                .header("Content-MD5", md5(bytes))
                .requestBody(bytes)));
    }

    /** Object Lock requires a checksum with each upload. More stores support this one than the x-amz-checksum headers. */
    private static String md5(byte[] bytes) throws IOException {
        try {
            return Base64.getEncoder()
                    .encodeToString(MessageDigest.getInstance("MD5").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IOException("uploads to S3 need MD5; enable it in the JDK's security configuration", e);
        }
    }

    @Override
    public Optional<byte[]> get(String folder, String name) throws IOException {
        Response response = send(object(folder, name));
        if (code(response).equals("NoSuchKey")) {
            return Optional.empty();
        }
        check(response);
        return Optional.of(response.content());
    }

    @Override
    public List<String> list(String folder) throws IOException {
        String start = prefix + folder + "/";
        List<String> names = new ArrayList<>();
        String token = "";
        for (int pages = 0; pages < MOST_PAGES; pages++) {
            Request request = client.url(bucket).query("list-type", "2").query("prefix", start);
            Response response = send(token.isEmpty() ? request : request.query("continuation-token", token));
            check(response);
            try {
                XmlElement page = XmlElement.parse(response.contentUtf8());
                page.childrenWithName("Contents")
                        .forEach(object -> names.add(object.content("Key").substring(start.length())));
                if (page.content("IsTruncated").equals("false")) {
                    return names;
                }
                token = page.content("NextContinuationToken");
            } catch (RuntimeException e) {
                throw new IOException(bucket + " did not answer with a list of objects; check " + endpointVariable, e);
            }
        }
        throw new IOException("the list of " + text + " has more than " + MOST_PAGES + " pages");
    }

    @Override
    public void delete(String folder, String name) throws IOException {
        Response response = send(object(folder, name).method(HttpMethod.DELETE));
        if (!code(response).equals("NoSuchKey")) {
            check(response);
        }
    }

    private Request object(String folder, String name) {
        return client.url(bucket + "/" + prefix + folder + "/" + name);
    }

    private Response send(Request request) throws IOException {
        try {
            return request.response();
        } catch (MaxAttemptsExceededException | UncheckedIOException e) {
            if (isBadCertificate(e)) {
                throw new IOException(
                        "the certificate of " + bucket + " is not trusted: "
                                + Throwables.getRootCause(e).getMessage()
                                + "; check the host name, and set " + CA_BUNDLE + " to a PEM file with the store's CA",
                        e);
            }
            throw new IOException(
                    "no answer from " + bucket + ": "
                            + Objects.requireNonNullElse(e.getCause(), e).getMessage(),
                    e);
        } catch (RuntimeException e) {
            if (e.getCause() instanceof InterruptedException) { // during the library's pause between two attempts
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted");
            }
            throw e;
        }
    }

    private static boolean isBadCertificate(Throwable failure) {
        return Throwables.getCausalChain(failure).stream().anyMatch(CertificateException.class::isInstance);
    }

    private void check(Response response) throws IOException {
        if (!response.isOk()) {
            throw new IOException(bucket + " answered " + (response.statusCode() + " " + code(response)).strip()
                    + "; check the bucket, the region, the credentials and their permissions");
        }
    }

    /** The rest of an error is not shown, because it may repeat credentials. */
    private static String code(Response response) {
        Matcher code = CODE.matcher(response.isOk() || response.content() == null ? "" : response.contentUtf8());
        return code.find() ? code.group(1) : "";
    }

    /** Unlike the library's own connection, this follows no redirect, and limits the time and the size of the whole answer. */
    private ResponseInputStream exchange(URL url, String method, Map<String, String> headers, byte @Nullable [] body)
            throws IOException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url.toString()))
                .method(
                        method,
                        body == null
                                ? HttpRequest.BodyPublishers.noBody()
                                : HttpRequest.BodyPublishers.ofByteArray(body));
        headers.forEach((name, value) -> {
            if (!name.equalsIgnoreCase("Host") && !name.equalsIgnoreCase("Content-Length")) {
                request.header(name, value);
            }
        });
        var answer = http.sendAsync(
                request.build(),
                HttpResponse.BodyHandlers.limiting(HttpResponse.BodyHandlers.ofByteArray(), MAX_BYTES));
        try {
            HttpResponse<byte[]> response = answer.get(REQUEST.toSeconds(), TimeUnit.SECONDS);
            return new ResponseInputStream(
                    () -> {},
                    response.statusCode(),
                    Map.of("Content-Length", List.of("" + response.body().length)),
                    new ByteArrayInputStream(response.body()));
        } catch (ExecutionException | TimeoutException e) {
            throw new IOException(Objects.requireNonNullElse(e.getCause(), e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        } finally {
            answer.cancel(true);
        }
    }

    @Override
    public void close() {
        http.shutdownNow();
    }

    @Override
    public String toString() {
        return text;
    }
}
