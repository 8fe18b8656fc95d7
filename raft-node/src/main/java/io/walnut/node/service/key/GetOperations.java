package io.walnut.node.service.key;

import io.walnut.node.batch.RecordPage;
import io.walnut.node.keys.KeyPartitions;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.call.BoundedWait;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.CallRunner;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.MinFreshness;
import io.walnut.node.service.call.Quotas;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.log.LogCatalog;
import io.walnut.node.service.log.LogLookup;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Gets the newest record of a key. Thread-safe. */
public final class GetOperations {
    private final LogReplica replica;
    private final LogLookup lookup;
    private final KeyVersions versions;
    private final BoundedWait wait;
    private final CallRunner calls;
    private final Quotas quotas;
    private final NodeMetrics metrics;

    public GetOperations(
            LogReplica replica,
            LogLookup lookup,
            KeyVersions versions,
            BoundedWait wait,
            CallRunner calls,
            Quotas quotas,
            NodeMetrics metrics) {
        this.replica = replica;
        this.lookup = lookup;
        this.versions = versions;
        this.wait = wait;
        this.calls = calls;
        this.quotas = quotas;
        this.metrics = metrics;
    }

    /** The newest record of a key, and its log. */
    public record Found(String log, RecordPage.Run record) {}

    /**
     * The answer to a get.
     *
     * @param found empty if the key is absent
     * @param version empty while the state cannot check versions
     */
    public record Versioned(Optional<Found> found, String version) {}

    /** Returns the newest record of a key in a log or topic whose keys are indexed, as a run of its own, and the key's version. */
    public Versioned get(
            CallContext call, TopicName name, ByteBuffer key, Consistency consistency, @Nullable MinFreshness freshness)
            throws ServiceException {
        return calls.run(call, ServiceOperation.READ, name.authorizedAs(call, ServiceOperation.READ), () -> {
            if (freshness != null) {
                lookup.require(call, freshness.token(), freshness.maxStalenessMs());
            }
            if (!quotas.awaitRead(call)) {
                throw quotas.refuseRead();
            }
            LogSeries series = lookup.resolve(call, name, consistency);
            LogCatalog.authorize(call, ServiceOperation.READ, series, 0);
            Versioned record = find(call, series, key, consistency);
            record.found().ifPresent(found -> {
                quotas.chargeRead(call, found.record().bytes().remaining(), false);
                metrics.readBytes.inc(found.record().bytes().remaining());
                metrics.readRecords.inc();
                call.countRead(
                        metrics.load, series.name(), 1, found.record().bytes().remaining());
            });
            return record;
        });
    }

    /** Returns the newest record of a key, unless the key is absent. The caller may read every log of the series. */
    private Versioned find(CallContext call, LogSeries series, ByteBuffer key, Consistency consistency)
            throws ServiceException {
        lookup.requireKeyIndex(call, lookup.log(series, KeyPartitions.home(key, series.count())), consistency);
        KeyVersions.Start start = versions.start(series);
        KeyVersions.Lookup found = versions.find(series, start, key, wait.lookupDeadlineNanos(call));
        if (series.count() > 0) { // the topic may have grown
            LogCatalog.authorize(
                    call,
                    ServiceOperation.READ,
                    new LogSeries(
                            series.name(), series.firstLogId(), found.logs().size()),
                    series.count());
        }
        if (replica.find(series.firstLogId()).isEmpty()) {
            throw ServiceException.deleted(series.name());
        }
        return new Versioned(
                found.value()
                        .map(newest ->
                                new Found(newest.log().name(), newest.write().record())),
                start.hasVersions() ? found.version().text() : "");
    }
}
