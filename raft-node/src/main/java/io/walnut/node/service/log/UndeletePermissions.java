package io.walnut.node.service.log;

import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import io.walnut.node.service.coordinator.ShareQueues;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.LogName;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.RecoverableLog;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import io.walnut.wal.logs.machine.DeletedContents;
import java.util.Set;

/**
 * Checks the permissions for an undelete. Under its own name, a log only returns to the state that it had. Under another name, it is a copy,
 * and needs the permissions with which the caller could have built that copy. Thread-safe; may block.
 */
record UndeletePermissions(LogReplica replica, TopicNames names, ShareQueues shares) {
    /** @param removed the settings that the undelete removes */
    void check(CallContext call, RecoverableLog log, DeletedContents contents, LogSeries target, Set<Setting> removed)
            throws ServiceException {
        try {
            checkEachLog(call, log, contents, target, removed);
        } catch (ServiceException e) {
            throw log.partitions() > 0 && e.code() == ServiceException.Code.PERMISSION_DENIED
                    ? ServiceException.of(e.code(), "cannot undelete the topic '" + log.name() + "': " + e.getMessage())
                    : e;
        }
    }

    private void checkEachLog(
            CallContext call, RecoverableLog log, DeletedContents contents, LogSeries target, Set<Setting> removed)
            throws ServiceException {
        CallContext before = call.assumingPartitions(contents.werePartitions());
        var source = new LogSeries(log.name(), Command.ANY_LOG, log.partitions());
        LogCatalog.authorize(before, ServiceOperation.UNDELETE, source, 0);
        LogCatalog.authorize(before, ServiceOperation.READ, source, 0);
        LogCatalog.authorize(call, ServiceOperation.CREATE, target, 0);
        if (!target.name().equals(source.name())) {
            checkCopy(call, contents, target, removed);
        } else if (removed.stream().anyMatch(contents::someHas)) {
            require(
                    before,
                    ServiceOperation.ALTER,
                    source,
                    "removes the setting max-age or idle-seal, which would expire its records or seal it");
        }
    }

    private void checkCopy(CallContext call, DeletedContents contents, LogSeries target, Set<Setting> removed)
            throws ServiceException {
        boolean joinsTopic = target.count() == 0 && names.wouldBePartition(target.name());
        CallContext after = call.assumingPartitions(target.count() > 0 || joinsTopic);
        require(after, ServiceOperation.APPEND, target, "puts records under another name");
        if (!contents.cursors().isEmpty()) {
            require(after, ServiceOperation.MOVE_CURSOR, target, "puts cursors or queues under another name");
        }
        for (String cursor : contents.cursors()) {
            shares.authorize(call, ServiceOperation.MOVE_CURSOR, cursor);
        }
        for (QueueSettings queue : contents.queues()) {
            require(after, ServiceOperation.READ, target, "puts queues under another name");
            if (!queue.deadLetterLog().isEmpty()) {
                checkDeadLetters(call, queue.deadLetterLog(), target);
            }
        }
        if (contents.sealed()
                || contents.hasWebHook()
                || contents.queues().stream().anyMatch(QueueSettings::keepsUnfinished)) {
            require(
                    after,
                    ServiceOperation.ALTER,
                    target,
                    "puts a seal, settings for web hooks or a queue that holds back retention under another name");
        }
        if (joinsTopic && lacksSettingOf(LogName.parent(target.name()), contents, removed)) {
            require(after, ServiceOperation.ALTER, target, "adds a partition that lacks a setting of its topic");
        }
    }

    /** The other partitions can inherit the queue of partition 0, so their records can end up in its dead-letter log. */
    private void checkDeadLetters(CallContext call, String letters, LogSeries target) throws ServiceException {
        String reason = "makes a queue write dead letters from another name";
        require(
                call,
                ServiceOperation.APPEND,
                names.resolve(letters).orElse(new LogSeries(letters, Command.ANY_LOG, 0)),
                reason);
        if (target.count() == 0 && LogName.partitionNumber(target.name()) == 0) {
            String prefix = LogName.parent(target.name()) + "/";
            for (int number = 1; replica.find(prefix + number).isPresent(); number++) {
                require(call, ServiceOperation.READ, new LogSeries(prefix + number, Command.ANY_LOG, 0), reason);
            }
        }
    }

    /** A partition that is created can have other values than its topic, but cannot go without one of its settings. */
    private boolean lacksSettingOf(String topic, DeletedContents contents, Set<Setting> removed) {
        return replica.topics().find(topic).filter(found -> found.state().declared()).stream()
                .flatMap(found ->
                        SettingValues.of(replica, new LogSeries(topic, found.id(), found.partitions()))
                                .values()
                                .entrySet()
                                .stream())
                .anyMatch(setting -> setting.getValue() != 0
                        && (removed.contains(setting.getKey()) || !contents.someHas(setting.getKey())));
    }

    private static void require(CallContext call, ServiceOperation operation, LogSeries logs, String reason)
            throws ServiceException {
        try {
            LogCatalog.authorize(call, operation, logs, 0);
        } catch (ServiceException e) {
            throw e.code() == ServiceException.Code.PERMISSION_DENIED
                    ? ServiceException.of(e.code(), "this undelete " + reason + ", but " + e.getMessage())
                    : e;
        }
    }
}
