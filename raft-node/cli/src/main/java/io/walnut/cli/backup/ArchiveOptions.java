package io.walnut.cli.backup;

import io.walnut.node.config.ObjectStoreConfig;
import io.walnut.node.config.S3Config;
import io.walnut.node.objects.EncryptionKeys;
import io.walnut.node.objects.ObjectStore;
import io.walnut.node.objects.ObjectStores;
import io.walnut.node.objects.ThrottleWait;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** The options that say where backups are, and how to reach and decrypt them. A mixin. */
final class ArchiveOptions {
    private static final Duration REQUEST_TIMEOUT = Duration.ofMinutes(2);

    @Parameters(
            index = "0",
            paramLabel = "LOCATION",
            description =
                    "A directory, or s3://BUCKET/PREFIX. S3 needs credentials, and the variable AWS_REGION or AWS_ENDPOINT_URL."
                            + " AWS_CA_BUNDLE names the CA of a private store.")
    String location;

    @Option(
            names = "--key-file",
            paramLabel = "FILE",
            description = "The keys that encrypt the backups. See 'walnut key-file'.")
    @Nullable
    Path keyFile;

    @Option(
            names = "--s3-credentials",
            paramLabel = "SOURCE",
            description =
                    "static (the default: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY), web-identity, container or instance.")
    String credentials = "static";

    @Option(
            names = "--s3-virtual-hosted",
            description = "Name the bucket in the host name of URLs, rather than in the path.")
    boolean virtualHosted;

    Archive open(CommandSpec command, boolean toCreate) throws IOException {
        EncryptionKeys keys = keyFile == null ? null : EncryptionKeys.read(keyFile);
        ObjectStore store;
        try {
            store = ObjectStores.openUnencrypted(config(command), System.getenv(), ThrottleWait.TEN_MINUTES);
        } catch (IllegalArgumentException e) {
            throw new ParameterException(command.commandLine(), String.valueOf(e.getMessage()), e);
        }
        try {
            return ArchiveEncryption.open(store, keys, toCreate, InstantSource.system());
        } catch (IOException | RuntimeException e) {
            store.close();
            throw e;
        }
    }

    ObjectStoreConfig config(CommandSpec command) {
        try {
            S3Config s3 = S3Config.of(S3Config.CredentialSource.parse(credentials), !virtualHosted, REQUEST_TIMEOUT);
            return new ObjectStoreConfig(location, s3, Optional.ofNullable(keyFile), false);
        } catch (IllegalArgumentException e) {
            throw new ParameterException(
                    command.commandLine(), "--s3-credentials is '" + credentials + "'; " + e.getMessage(), e);
        }
    }
}
