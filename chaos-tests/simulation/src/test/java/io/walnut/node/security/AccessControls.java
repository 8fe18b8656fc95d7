package io.walnut.node.security;

import com.codahale.metrics.Counter;
import io.walnut.node.task.Environment;
import io.walnut.reload.Reloading;
import io.walnut.wal.logs.AccessTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.NullUnmarked;

/** Builds the real {@link AccessControl} without its certificates and its timer. */
@NullUnmarked
public final class AccessControls {
    private AccessControls() {}

    /**
     * Returns an instance that acts as if the node had TLS, and is connected to its service layer as in a real node.
     *
     * @param accessFile null for none
     */
    public static AccessControl of(
            String nodeId, Path accessFile, TopicView topics, Supplier<AccessTable> table, Environment environment)
            throws IOException {
        var control = new AccessControl(
                nodeId,
                List.of(),
                new Reloading<>((_, _) -> null, _ -> ""),
                accessFile == null
                        ? null
                        : new Reloading<>((watch, previous) -> AccessFile.read(accessFile, watch, previous), _ -> ""),
                AuditLog.NONE,
                new Counter(),
                environment);
        control.useTopics(topics);
        control.useStored(table);
        return control;
    }

    /** Returns a password whose random number comes from the seed. Its keys are never checked. */
    public static StoredPassword password(
            String user, StoredPassword.Mechanism mechanism, long id, String saltInBase64) {
        return StoredPassword.parse(StoredPassword.key(user, mechanism), id + " 4096 " + saltInBase64 + " AAAA AAAA");
    }
}
