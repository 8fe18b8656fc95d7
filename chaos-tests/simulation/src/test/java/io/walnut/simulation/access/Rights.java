package io.walnut.simulation.access;

import com.google.common.base.Splitter;
import io.walnut.node.security.Acl;
import io.walnut.node.security.Acl.Operation;
import io.walnut.node.security.Acl.ResourceType;
import io.walnut.simulation.cluster.ScriptedGroup;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.topic.ModelTopic;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** What a client may do after the entry with an index, by docs/operate/access.md and "Permissions" in docs/operate/security.md. */
final class Rights {
    private static final Set<Operation> INCLUDE_DESCRIBE = EnumSet.of(
            Operation.READ,
            Operation.WRITE,
            Operation.CREATE,
            Operation.ALTER,
            Operation.ALTER_CONFIGS,
            Operation.DELETE);
    private static final Set<Operation> INCLUDE_DESCRIBE_OF_CLUSTER =
            EnumSet.of(Operation.READ, Operation.WRITE, Operation.ALTER, Operation.DELETE);

    private final ScriptedGroup group;
    private final long index;
    private final List<FileRule> file;
    private final List<Acl> acls;

    /** An effect on a log, with the permission of the access file and the operation of an ACL that allow it. */
    enum Effect {
        READ("read", Operation.READ),
        APPEND("append", Operation.WRITE),
        DELIVER("webhook", Operation.WRITE),
        CONSUME("consume", Operation.READ),
        CREATE("create", Operation.CREATE),
        ADD_PARTITION("create", Operation.ALTER),
        ALTER("alter", Operation.ALTER_CONFIGS),
        TRIM("trim", Operation.DELETE),
        DELETE("delete", Operation.DELETE),
        DESCRIBE("describe", Operation.DESCRIBE);

        final String verb;
        final Operation operation;

        Effect(String verb, Operation operation) {
            this.verb = verb;
            this.operation = operation;
        }
    }

    /** A call needs several permissions, so the lowest verdict counts. */
    enum Verdict {
        REFUSED,
        /** The manual does not specify the outcome, for example for a log that does not exist. */
        EITHER,
        ALLOWED;

        static Verdict of(boolean allowed) {
            return allowed ? ALLOWED : REFUSED;
        }

        Verdict and(Verdict other) {
            return compareTo(other) < 0 ? this : other;
        }
    }

    /** An entry of {@code rights} in the access file. */
    record FileRule(String who, String logs, List<String> verbs) {
        boolean allows(String verb, String name) {
            return (logs.endsWith("*") ? name.startsWith(logs.substring(0, logs.length() - 1)) : name.equals(logs))
                    && (verbs.contains(verb) || (verb.equals("describe") && !verbs.equals(List.of("webhook"))));
        }

        @Override
        public String toString() {
            return "{who: \"" + who + "\", logs: \"" + logs + "\", verbs: " + verbs + "}";
        }
    }

    Rights(ScriptedGroup group, long index, String user, List<FileRule> rules) {
        this.group = group;
        this.index = index;
        this.file = rules.stream()
                .filter(rule -> List.of("anyone", "client:" + user).contains(rule.who))
                .toList();
        this.acls = aclsIn(group.model.accessAt(index)).stream()
                .filter(acl ->
                        List.of("User:*", "User:" + user, "User:CN=" + user).contains(acl.principal()))
                .toList();
    }

    /** See "Users and ACLs" in docs/internals/format-logs.md. */
    static List<Acl> aclsIn(Map<String, String> table) {
        return table.keySet().stream()
                .map(key -> Splitter.on('\0').splitToList(key))
                .filter(key -> key.getFirst().equals("acl"))
                .map(key -> new Acl(
                        key.get(1),
                        key.get(4).equals("ALLOW"),
                        Operation.valueOf(key.get(5)),
                        ResourceType.valueOf(key.get(2)),
                        key.get(3).equals("PREFIXED"),
                        key.get(6)))
                .toList();
    }

    /** Returns the log of a name, or else its partitions. */
    List<String> logsOf(String name) {
        return group.model.find(name, index).isPresent()
                ? List.of(name)
                : new ModelTopic(group, name)
                        .partitionsAt(index).stream()
                                .map(log -> log.nameAt(index))
                                .toList();
    }

    /** For a call that needs a permission on a log, or on each partition of a topic. */
    Verdict on(Effect effect, String name) {
        List<String> logs = logsOf(name);
        if (logs.isEmpty()) {
            return mayOnNew(effect, name) || mayOnNew(effect, name + "/0") ? Verdict.EITHER : Verdict.REFUSED;
        }
        return Verdict.of(logs.stream().allMatch(log -> may(effect, log)));
    }

    /** To Kafka's clients, a single log is partition 0. */
    Verdict onPartition(Effect effect, String log) {
        String single = log.replaceFirst("/0$", "");
        return on(effect, group.model.find(single, index).isPresent() ? single : log);
    }

    /** For a call that needs a permission on one partition, or on all. */
    Verdict onSome(Effect effect, String name) {
        Verdict all = on(effect, name);
        return all == Verdict.REFUSED && logsOf(name).stream().anyMatch(log -> may(effect, log)) ? Verdict.EITHER : all;
    }

    boolean may(Effect effect, String log) {
        return decide(effect, log, ModelTopic.of(group, log, index).orElse(log));
    }

    /** For logs as they were just before the entry that deleted them. */
    Verdict onDeleted(Effect effect, List<ModelLog> logs, long deletedIndex) {
        return Verdict.of(logs.stream()
                .allMatch(log -> decide(
                        effect,
                        log.nameAt(deletedIndex),
                        ModelTopic.of(group, log.nameAt(deletedIndex), deletedIndex - 1)
                                .orElse(log.nameAt(deletedIndex)))));
    }

    /** For a log that does not exist, and would be a partition if it has a number. */
    boolean mayOnNew(Effect effect, String log) {
        return decide(effect, log, withoutNumber(log));
    }

    /**
     * Returns whether a log has the name of a topic, or a numbered log is in the way of this many partitions. The call is then refused,
     * and a rule for the topic need not cover the new logs. partitions.md: "A log and a topic cannot have the same name", and such logs "are not a
     * topic". Bug: topic-needs-no-permission.
     */
    boolean isBlocked(String topic, int partitions) {
        int size = new ModelTopic(group, topic).partitionsAt(index).size();
        return group.model.find(topic, index).isPresent()
                || IntStream.rangeClosed(size, partitions)
                        .anyMatch(number ->
                                group.model.find(topic + "/" + number, index).isPresent());
    }

    private boolean decide(Effect effect, String log, String topic) {
        return !denies(ResourceType.TOPIC, effect.operation, log)
                && !denies(ResourceType.TOPIC, effect.operation, withoutNumber(log))
                && (Stream.of(log, topic)
                                .anyMatch(name -> allows(ResourceType.TOPIC, effect.operation, name)
                                        || fileAllows(effect.verb, name)
                                        || (effect == Effect.DELIVER && fileAllows("append", name)))
                        || (effect == Effect.CREATE && onCluster(Operation.CREATE) == Verdict.ALLOWED));
    }

    private static String withoutNumber(String log) {
        return log.replaceFirst("/\\d+$", "");
    }

    Verdict onGroup(Operation operation, String name) {
        return onOther(ResourceType.GROUP, operation, name, "consume", "_kafka/groups/");
    }

    Verdict onTransactionalId(Operation operation, String id) {
        return onOther(ResourceType.TRANSACTIONAL_ID, operation, id, "append", "_kafka/transactions/");
    }

    private Verdict onOther(ResourceType type, Operation operation, String name, String verb, String prefix) {
        return Verdict.of(!denies(type, operation, name)
                && (allows(type, operation, name)
                        || fileAllows(operation == Operation.DESCRIBE ? "describe" : verb, prefix + name)));
    }

    Verdict onCluster(Operation operation) {
        return Verdict.of(!denies(ResourceType.CLUSTER, operation, Acl.CLUSTER)
                && matching(ResourceType.CLUSTER, true, Acl.CLUSTER)
                        .anyMatch(given -> given == operation
                                || given == Operation.ALL
                                || (operation == Operation.DESCRIBE && INCLUDE_DESCRIBE_OF_CLUSTER.contains(given))));
    }

    /** A client without any permission is refused, so that an empty list does not hide a mistake in the access file. */
    Verdict onListings() {
        return visibleLogs().isEmpty() ? Verdict.EITHER : Verdict.ALLOWED;
    }

    List<String> visibleLogs() {
        return group.model.allLogs().stream()
                .filter(log -> log.existsAt(index))
                .map(log -> log.nameAt(index))
                .filter(name -> may(Effect.DESCRIBE, name))
                .sorted()
                .toList();
    }

    private boolean fileAllows(String verb, String name) {
        return file.stream().anyMatch(rule -> rule.allows(verb, name));
    }

    private boolean denies(ResourceType type, Operation operation, String name) {
        return matching(type, false, name).anyMatch(denied -> denied == operation || denied == Operation.ALL);
    }

    private boolean allows(ResourceType type, Operation operation, String name) {
        return matching(type, true, name)
                .anyMatch(given -> given == operation
                        || given == Operation.ALL
                        || (operation == Operation.DESCRIBE && INCLUDE_DESCRIBE.contains(given)));
    }

    private Stream<Operation> matching(ResourceType type, boolean allowing, String name) {
        return acls.stream()
                .filter(acl -> acl.resourceType() == type && acl.allows() == allowing)
                .filter(acl -> acl.prefixed()
                        ? name.startsWith(acl.name())
                        : acl.name().equals(name) || acl.name().equals("*"))
                .map(Acl::operation);
    }

    @Override
    public String toString() {
        return "the rules " + file + " and the ACLs " + acls;
    }
}
