package io.walnut.node.kafka.wire;

import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.StateVersion;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.message.ApiVersionsResponseData.ApiVersion;
import org.apache.kafka.common.message.ApiVersionsResponseData.FinalizedFeatureKey;
import org.apache.kafka.common.message.ApiVersionsResponseData.SupportedFeatureKey;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.server.common.GroupVersion;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.server.common.ShareVersion;
import org.apache.kafka.server.common.TransactionVersion;

/** The requests that the port supports, with their versions and handlers. It must not change once the port is open. */
public final class Apis {
    private final IntSupplier stateVersion;
    private final Map<ApiKeys, ApiVersion> versions = new EnumMap<>(ApiKeys.class);
    private final Map<ApiKeys, PipelinedHandler<AbstractRequest>> handlers = new EnumMap<>(ApiKeys.class);
    private final Set<ApiKeys> pipelined = EnumSet.noneOf(ApiKeys.class);

    /**
     * Answers a request after all earlier ones of its connection. It runs in a virtual thread, and may block. It must check the
     * caller's permissions. A {@link ServiceException} or one of Kafka's {@code ApiException}s fails the whole request.
     */
    public interface Handler<T extends AbstractRequest> {
        AbstractResponse handle(KafkaRequest<T> request) throws ServiceException;
    }

    /**
     * Like a {@link Handler}, but is called while earlier requests of its kind still wait for their results. It must respect
     * {@link KafkaRequest#mayBlock}.
     */
    public interface PipelinedHandler<T extends AbstractRequest> {
        /** The result is empty if the client expects no response. */
        CompletableFuture<Optional<AbstractResponse>> handle(KafkaRequest<T> request) throws ServiceException;
    }

    /** Creates a table with the requests that a connection answers itself. */
    public Apis(IntSupplier stateVersion) {
        this.stateVersion = stateVersion;
        advertise(ApiKeys.API_VERSIONS, 0, 4);
        advertise(ApiKeys.SASL_HANDSHAKE, 0, 1);
        advertise(ApiKeys.SASL_AUTHENTICATE, 0, 2);
    }

    public <T extends AbstractRequest> void add(
            ApiKeys key, int minVersion, int maxVersion, Class<T> type, Handler<T> handler) {
        advertise(key, minVersion, maxVersion);
        handlers.put(key, request -> CompletableFuture.completedFuture(Optional.of(handler.handle(request.as(type)))));
    }

    public <T extends AbstractRequest> void addPipelined(
            ApiKeys key, int minVersion, int maxVersion, Class<T> type, PipelinedHandler<T> handler) {
        advertise(key, minVersion, maxVersion);
        handlers.put(key, request -> handler.handle(request.as(type)));
        pipelined.add(key);
    }

    private void advertise(ApiKeys key, int minVersion, int maxVersion) {
        var range = new ApiVersion()
                .setApiKey(key.id)
                .setMinVersion((short) minVersion)
                .setMaxVersion((short) maxVersion);
        if (versions.put(key, range) != null) {
            throw new IllegalStateException(key + " has two handlers");
        }
    }

    /** Throws unless the request can be parsed and answered. Every version of ApiVersions can. */
    void requireSupported(short keyId, short version) {
        ApiVersion range = ApiKeys.hasId(keyId) ? versions.get(ApiKeys.forId(keyId)) : null;
        if (range == null) {
            throw new CloseConnectionException(
                    "found a request with the key " + keyId + ", expected one that ApiVersions lists");
        }
        ApiKeys key = ApiKeys.forId(keyId);
        int oldest = Math.max(range.minVersion(), key.oldestVersion());
        if (key != ApiKeys.API_VERSIONS && (version < oldest || version > range.maxVersion())) {
            throw new CloseConnectionException(
                    "found version %d of %s, expected %d to %d; let the client negotiate its versions"
                            .formatted(version, key.name, oldest, range.maxVersion()));
        }
    }

    boolean isNewer(RequestHeader header) {
        return header.apiVersion()
                > Objects.requireNonNull(versions.get(header.apiKey())).maxVersion();
    }

    boolean isPipelined(ApiKeys key) {
        return pipelined.contains(key);
    }

    ApiVersionsResponse describe(Errors error) {
        var data = new ApiVersionsResponseData().setErrorCode(error.code());
        versions.values().forEach(range -> data.apiKeys().add(range.duplicate()));
        int state = stateVersion.getAsInt();
        data.setFinalizedFeaturesEpoch(state); // clients keep the features with the highest epoch
        short release = MetadataVersion.LATEST_PRODUCTION.featureLevel();
        addFeature(data, MetadataVersion.FEATURE_NAME, release, release); // tools show it as the version of Kafka
        addFeature(data, GroupVersion.FEATURE_NAME, 1, 1);
        addFeature(data, TransactionVersion.FEATURE_NAME, 2, state >= StateVersion.EPOCH_PER_TRANSACTION ? 2 : 1);
        if (state >= StateVersion.QUEUES) {
            addFeature(data, ShareVersion.FEATURE_NAME, 1, 1);
        }
        return new ApiVersionsResponse(data);
    }

    private static void addFeature(ApiVersionsResponseData data, String name, int supported, int inUse) {
        data.supportedFeatures()
                .add(new SupportedFeatureKey()
                        .setName(name)
                        .setMinVersion((short) 1)
                        .setMaxVersion((short) supported));
        data.finalizedFeatures()
                .add(new FinalizedFeatureKey()
                        .setName(name)
                        .setMinVersionLevel((short) inUse)
                        .setMaxVersionLevel((short) inUse));
    }

    CompletableFuture<Optional<AbstractResponse>> handle(KafkaRequest<AbstractRequest> request)
            throws ServiceException {
        return Objects.requireNonNull(handlers.get(request.body().apiKey())).handle(request);
    }
}
