package io.walnut.cli.log;

import io.walnut.cli.output.Terminal;
import io.walnut.client.LogInfo;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.v1.ListLogsRequest;
import io.walnut.protocol.v1.LogServiceGrpc;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Checks commands on logs for unexpected effects on Kafka's clients. */
public final class KafkaLogs {
    public static final String GROUPS = "_kafka/groups";
    private static final String FIRST_PARTITION = "/0";

    private KafkaLogs() {}

    /** Refuses to remove records from the log of the consumer groups, unless the user insists. */
    public static void protectGroups(CommandSpec spec, String log, boolean force) {
        if (log.equals(GROUPS) && !force) {
            throw new ParameterException(
                    spec.commandLine(),
                    "'" + GROUPS + "' holds the committed offsets of all Kafka consumer groups, which would be lost;"
                            + " delete single groups with kafka-consumer-groups.sh, or add --force");
        }
    }

    /** Warns if a new log is {@code x} and {@code x/0} exists, or the reverse. A log counts as new until its first append. */
    public static void warnIfHidden(Walnut walnut, LogInfo log, Terminal terminal) {
        if (log.endOffset() > 0) {
            return;
        }
        String name = log.name();
        if (isListed(walnut, name + FIRST_PARTITION)) {
            warn(name, terminal);
        }
        if (name.endsWith(FIRST_PARTITION)) {
            String topic = name.substring(0, name.length() - FIRST_PARTITION.length());
            if (isListed(walnut, topic)) {
                warn(topic, terminal);
            }
        }
    }

    private static void warn(String topic, Terminal terminal) {
        terminal.err()
                .println("walnut: Kafka clients and workers of partitions cannot see the log '" + topic
                        + "', because the topic of that name uses the log '" + topic + FIRST_PARTITION
                        + "'; choose another name if they need both");
    }

    /** Lists one log. Describing it would leave a refusal in the audit log if the caller has no permission for the name. */
    private static boolean isListed(Walnut walnut, String name) {
        ListLogsRequest request =
                ListLogsRequest.newBuilder().setPrefix(name).setLimit(1).build();
        try {
            return walnut.admin().call(LogServiceGrpc.getListLogsMethod(), request).getLogsList().stream()
                    .anyMatch(log -> log.getName().equals(name));
        } catch (WalnutException e) {
            return false; // the log has been created, so the command must not fail
        }
    }
}
