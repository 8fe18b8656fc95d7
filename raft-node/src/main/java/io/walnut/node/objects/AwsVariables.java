package io.walnut.node.objects;

import io.walnut.node.config.S3Config;
import io.walnut.pem.Pem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** The {@code AWS_...} variables. Each can also be given in a file, which {@code NAME_FILE} names. */
final class AwsVariables {
    private final Map<String, String> variables;

    /** The values of the configuration take precedence over the environment. */
    AwsVariables(S3Config config, Map<String, String> environment) {
        variables = new HashMap<>(environment);
        config.endpoint().ifPresent(url -> override("AWS_ENDPOINT_URL_S3", url));
        config.region().ifPresent(region -> override("AWS_REGION", region));
        config.caFile().ifPresent(file -> override("AWS_CA_BUNDLE", file.toString()));
        config.accessKeyFile().ifPresent(file -> override("AWS_ACCESS_KEY_ID_FILE", file.toString()));
        config.secretKeyFile().ifPresent(file -> override("AWS_SECRET_ACCESS_KEY_FILE", file.toString()));
    }

    private void override(String name, String value) {
        variables.remove(name + "_FILE");
        variables.put(name, value);
    }

    /** Reads a file anew on each call, so that credentials can be replaced while a node runs. */
    Optional<String> get(String name) {
        String value;
        try {
            Optional<Path> file = path(name + "_FILE");
            value = (file.isPresent() ? Pem.text(file.get()) : variables.getOrDefault(name, "")).strip();
        } catch (IOException e) {
            throw new UncheckedIOException(e.getMessage(), e);
        }
        if (!value.matches("\\p{Print}*")) { // the JDK would quote the secret in its refusal
            throw new IllegalArgumentException(name + " must be one line of ASCII characters");
        }
        return value.isEmpty() ? Optional.empty() : Optional.of(value);
    }

    Optional<Path> path(String name) {
        return Optional.ofNullable(variables.get(name))
                .filter(text -> !text.isEmpty())
                .map(Path::of);
    }

    /** Returns the endpoint of a service such as {@code S3}, or empty for Amazon's endpoint in the region. */
    Optional<URI> endpoint(String service) {
        String name =
                get("AWS_ENDPOINT_URL_" + service).isPresent() ? "AWS_ENDPOINT_URL_" + service : "AWS_ENDPOINT_URL";
        Optional<String> url = get(name);
        if (url.isPresent() && !S3Config.isEndpoint(url.get())) {
            throw new IllegalArgumentException(name + " must look like https://HOST:PORT");
        }
        return url.map(URI::create);
    }

    String region() {
        Optional<String> region = get("AWS_REGION");
        if (region.isEmpty() && endpoint("S3").isEmpty()) {
            throw new IllegalArgumentException(
                    "set AWS_REGION for Amazon S3, or AWS_ENDPOINT_URL for another store (on a node: tier.s3.region or tier.s3.endpoint)");
        }
        if (region.isPresent() && !region.get().matches("[\\w.-]+")) {
            throw new IllegalArgumentException("AWS_REGION must look like eu-west-1");
        }
        return region.orElse("us-east-1");
    }
}
