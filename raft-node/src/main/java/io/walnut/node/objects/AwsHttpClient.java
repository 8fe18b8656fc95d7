package io.walnut.node.objects;

import com.google.common.base.Throwables;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.walnut.pem.Pem;
import io.walnut.units.TimeSpan;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import software.amazon.awssdk.http.AbortableInputStream;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.HttpExecuteResponse;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.SdkHttpResponse;

/**
 * Lets the AWS SDK use the JDK's HTTP client. Unlike the SDK's own synchronous clients, this ends a request when its thread is
 * interrupted, and limits the time and the size of the whole response. It follows no redirect.
 */
final class AwsHttpClient implements SdkHttpClient {
    private static final Duration CONNECT = Duration.ofSeconds(10);
    private static final Pattern RANGE = Pattern.compile("bytes=(\\d+)-(\\d+)");
    private static final int MAX_ERROR_BYTES = 64 << 10;
    private static final Set<String> SET_BY_THE_JDK = Set.of("host", "content-length", "expect", "connection");

    /** The certificate of the server was refused. Not an {@link IOException}, which the SDK would retry. */
    static final class UntrustedServerException extends RuntimeException {
        private static final long serialVersionUID = 1;

        UntrustedServerException(URI server, Throwable failure) {
            super("the certificate of " + server.getAuthority() + " is not trusted: "
                    + Throwables.getRootCause(failure).getMessage());
        }
    }

    private final HttpClient http;
    private final Duration timeout;

    AwsHttpClient(Optional<Path> caFile, Duration timeout) throws IOException {
        HttpClient.Builder builder =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(CONNECT);
        if (caFile.isPresent()) {
            builder.sslContext(trusting(caFile.get()));
        }
        this.http = builder.build();
        this.timeout = timeout;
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
            throw new IOException("cannot use AWS_CA_BUNDLE (on a node: tier.s3.ca): " + e.getMessage(), e);
        }
    }

    @Override
    public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
        return new ExecutableHttpRequest() {
            @Override
            public HttpExecuteResponse call() throws IOException {
                return exchange(convert(request));
            }

            @Override
            public void abort() {
                // Only the SDK's own timeouts call this, and they are off.
            }
        };
    }

    private static HttpRequest convert(HttpExecuteRequest request) {
        SdkHttpRequest head = request.httpRequest();
        long length = Long.parseLong(head.firstMatchingHeader("Content-Length").orElse("0"));
        HttpRequest.BodyPublisher body = request.contentStreamProvider()
                .filter(_ -> length > 0)
                .map(content -> HttpRequest.BodyPublishers.fromPublisher(
                        HttpRequest.BodyPublishers.ofInputStream(content::newStream), length))
                .orElseGet(HttpRequest.BodyPublishers::noBody);
        HttpRequest.Builder converted =
                HttpRequest.newBuilder(head.getUri()).method(head.method().name(), body);
        head.forEachHeader((name, values) -> {
            if (!SET_BY_THE_JDK.contains(name.toLowerCase(Locale.ROOT))) {
                values.forEach(value -> converted.header(name, value));
            }
        });
        return converted.build();
    }

    private HttpExecuteResponse exchange(HttpRequest request) throws IOException {
        long limit = maxResponseBytes(request);
        var pending = http.sendAsync(
                request,
                HttpResponse.BodyHandlers.limiting(
                        HttpResponse.BodyHandlers.fromSubscriber(new ReceivedBody(), ReceivedBody::bytes), limit));
        try {
            HttpResponse<ByteString> response = pending.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
            return HttpExecuteResponse.builder()
                    .response(SdkHttpResponse.builder()
                            .statusCode(response.statusCode())
                            .headers(response.headers().map())
                            .build())
                    .responseBody(AbortableInputStream.create(response.body().newInput()))
                    .build();
        } catch (TimeoutException e) {
            throw new HttpTimeoutException("the request took longer than " + TimeSpan.print(timeout));
        } catch (ExecutionException e) {
            if (Throwables.getCausalChain(e).stream().anyMatch(CertificateException.class::isInstance)) {
                throw new UntrustedServerException(request.uri(), e);
            }
            throw new IOException(Objects.requireNonNullElse(e.getCause(), e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        } finally {
            pending.cancel(true);
        }
    }

    /** Keeps the buffers of a response, which the JDK's own subscriber would copy into an array. */
    private static final class ReceivedBody implements Flow.Subscriber<List<ByteBuffer>> {
        private final List<ByteString> parts = new ArrayList<>();

        @Override
        public void onSubscribe(Flow.Subscription subscription) {
            subscription.request(Long.MAX_VALUE);
        }

        @Override
        public void onNext(List<ByteBuffer> buffers) {
            buffers.forEach(buffer -> parts.add(UnsafeByteOperations.unsafeWrap(buffer)));
        }

        @Override
        public void onError(Throwable failure) {
            // The future of the response fails.
        }

        @Override
        public void onComplete() {}

        ByteString bytes() {
            return ByteString.copyFrom(parts);
        }
    }

    /** A store that ignores ranges must not fill the heap with whole objects. */
    private static long maxResponseBytes(HttpRequest request) {
        Matcher range = RANGE.matcher(request.headers().firstValue("Range").orElse(""));
        return range.matches()
                ? Math.max(MAX_ERROR_BYTES, Long.parseLong(range.group(2)) - Long.parseLong(range.group(1)) + 1)
                : ObjectStore.MAX_BYTES;
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
