package io.walnut.cli.log;

import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Checks commands on logs for unexpected effects on Kafka's clients. */
public final class KafkaLogs {
    public static final String GROUPS = "_kafka/groups";

    private KafkaLogs() {}

    /** Refuses to remove records from the log of the consumer groups, unless the user insists. */
    public static void protectGroups(CommandSpec spec, String log, boolean force) {
        if (log.equals(GROUPS) && !force) {
            throw new ParameterException(
                    spec.commandLine(),
                    "'" + GROUPS + "' holds the committed offsets of all Kafka consumer groups, which would be lost;"
                            + " delete single groups with 'walnut group rm', or add --force");
        }
    }
}
