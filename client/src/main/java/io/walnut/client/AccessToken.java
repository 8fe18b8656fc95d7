package io.walnut.client;

import io.grpc.CallCredentials;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/** Adds the current access token, or a user's password, to every call. No message quotes a token, not even a malformed one. */
final class AccessToken extends CallCredentials implements ClientInterceptor {
    private static final Metadata.Key<String> HEADER =
            Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);
    /** A node allows 16 KiB for all headers together, and the other headers need some of that. */
    private static final Pattern FORM = Pattern.compile("[!-~]{1,15000}");

    private static final String EXPECTED = "expected one line of 1 to 15000 ASCII characters without spaces";

    private final String scheme;
    private final Supplier<String> source;
    private final Runnable onRecheck;

    AccessToken(Supplier<String> source, Runnable onRecheck) {
        this("Bearer ", source, onRecheck);
    }

    private AccessToken(String scheme, Supplier<String> source, Runnable onRecheck) {
        this.scheme = scheme;
        this.source = source;
        this.onRecheck = onRecheck;
    }

    static AccessToken ofUser(String user, String password) {
        String pair = Base64.getEncoder().encodeToString((user + ":" + password).getBytes(StandardCharsets.UTF_8));
        return new AccessToken("Basic ", () -> pair, () -> {});
    }

    static AccessToken in(Path file) {
        CredentialFiles<String> token = new CredentialFiles<>(List.of(file), () -> read(file));
        if (Pem.isReadableByAll(file)) {
            LoggerFactory.getLogger(AccessToken.class)
                    .warn("every user of this machine may read {}; set its mode to 0600", file);
        }
        return new AccessToken(
                () -> {
                    token.refresh(() -> {});
                    return token.value();
                },
                token::expire);
    }

    static String read(Path file) throws IOException {
        if (file.toString().matches("(.*/)?(walnut_|eyJ)[^/]{32,}") && !Files.exists(file)) {
            throw new IOException("found an access token, expected the path of a file that contains one");
        }
        String token = Pem.text(file).strip();
        if (!FORM.matcher(token).matches()) {
            throw new IOException(
                    file + (token.isEmpty() ? " is empty; " : " does not hold just an access token; ") + EXPECTED);
        }
        return token;
    }

    /** Makes the next call check the file, if there is one. */
    void recheck() {
        onRecheck.run();
    }

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        return next.newCall(method, options.withCallCredentials(this));
    }

    @Override
    public void applyRequestMetadata(RequestInfo request, Executor executor, MetadataApplier call) {
        executor.execute(() -> addTo(call)); // the source may block
    }

    private void addTo(MetadataApplier call) {
        String token;
        try {
            token = Objects.requireNonNullElse(source.get(), "").strip();
        } catch (RuntimeException | Error e) {
            // Worth a retry: the service that issues tokens may be back in a moment.
            call.fail(Status.UNAVAILABLE.withCause(ClientErrors.unavailable(
                    "the supplier of this client's access token threw "
                            + e.getClass().getName(),
                    e)));
            return;
        }
        if (FORM.matcher(token).matches()) {
            Metadata headers = new Metadata();
            headers.put(HEADER, scheme + token);
            call.apply(headers);
        } else {
            call.fail(Status.UNAUTHENTICATED.withCause(ClientErrors.unauthenticated(
                    "this client did not send its access token, which is malformed; " + EXPECTED, null)));
        }
    }
}
