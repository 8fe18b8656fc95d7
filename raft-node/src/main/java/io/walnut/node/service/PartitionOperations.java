package io.walnut.node.service;

import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.LogSeries;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/** Creates, counts and deletes the partitions {@code NAME/0}, {@code NAME/1} and so on. Thread-safe. */
public final class PartitionOperations {
    private final LogCatalog catalog;
    private final LogLookup lookup;
    private final CallRunner calls;

    /** What a name stands for, as far as the caller may see it: a log, partitions, or both. */
    public record Resolved(Optional<LogInfo> log, int partitions) {}

    PartitionOperations(LogCatalog catalog, LogLookup lookup, CallRunner calls) {
        this.catalog = catalog;
        this.lookup = lookup;
        this.calls = calls;
    }

    /** Creates all partitions or none. Also succeeds if an earlier attempt with the same {@code requestId}, other than 0, has done so. */
    public void create(CallContext call, String name, int count, Map<Setting, Long> settings, long requestId)
            throws ServiceException {
        call.authorize(ServiceOperation.CREATE, first(name));
        catalog.admit(call);
        ArgumentChecks.checkLogName(name);
        LogOperations.checkSettings(settings);
        if (count < 1 || count > LogSeries.MAX_LOGS) {
            throw ServiceException.invalid("the number of partitions is " + Integer.toUnsignedString(count)
                    + "; expected 1 to " + LogSeries.MAX_LOGS);
        }
        String origin = "walnut.request=" + Long.toHexString(requestId) + "\n";
        try {
            LogInfo _ = catalog.create(
                    call,
                    name,
                    count,
                    settings,
                    catalog.stateVersion() >= StateVersion.TOPIC_DECLARATIONS ? origin : "");
        } catch (ServiceException e) {
            boolean repeated = e.code() == ServiceException.Code.LOG_EXISTS
                    && requestId != 0
                    && catalog.find(first(name))
                            .filter(log -> catalog.attributes(log.id()).contains(origin))
                            .isPresent();
            if (!repeated) {
                throw e;
            }
        }
    }

    /** Looks up a name. A permission on partition 0 is enough to count all partitions, as it is for Kafka's clients. */
    public Resolved resolve(CallContext call, String name, Consistency consistency) throws ServiceException {
        boolean seesPartitions = call.may(ServiceOperation.DESCRIBE, first(name));
        boolean seesLog = call.may(ServiceOperation.DESCRIBE, name);
        return calls.run(call, ServiceOperation.DESCRIBE, seesPartitions ? first(name) : name, () -> {
            ArgumentChecks.checkLogName(name);
            lookup.barrier(call, consistency);
            Supplier<Optional<Resolved>> applied = () -> Optional.of(new Resolved(
                            catalog.find(name).filter(_ -> seesLog),
                            seesPartitions ? catalog.countPartitions(name) : 0))
                    .filter(found -> found.log().isPresent() || found.partitions() > 0);
            Optional<Resolved> found = applied.get();
            if (found.isEmpty() && consistency == Consistency.COMMITTED) {
                lookup.catchUp(call, "does not know log '" + name + "'");
                found = applied.get();
            }
            return found.orElseThrow(() -> ServiceException.notFound(name));
        });
    }

    /** Deletes the partitions up to the first missing number, all or none. */
    public void delete(CallContext call, String name, long firstLogId) throws ServiceException {
        call.authorize(ServiceOperation.DELETE, first(name));
        catalog.admit(call);
        LogInfo first = lookup.atLeader(call, first(name), firstLogId);
        int count = 1;
        while (catalog.find(name + "/" + count).isPresent()) {
            count++;
        }
        catalog.delete(call, new LogSeries(name, first.id(), count));
    }

    private static String first(String name) {
        return name + "/0";
    }
}
