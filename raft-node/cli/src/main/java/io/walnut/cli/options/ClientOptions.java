package io.walnut.cli.options;

import io.walnut.cli.credentials.CredentialOptions;
import io.walnut.cli.output.Terminal;
import io.walnut.client.ClusterStatus;
import io.walnut.client.Walnut;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;
import picocli.CommandLine.TypeConversionException;

/** The options of every command that connects to a cluster. */
public final class ClientOptions extends OutputOption {
    public static final String DEFAULT_ENDPOINTS = "127.0.0.1:7420";

    private static final Duration LONGEST_ASK = Duration.ofSeconds(3);

    @Spec(Target.MIXEE)
    public CommandSpec spec;

    @Option(
            names = "--endpoints",
            paramLabel = "HOST:PORT,...",
            defaultValue = "${env:WALNUT_ENDPOINTS:-" + DEFAULT_ENDPOINTS + "}",
            description =
                    "One or more nodes of the cluster; the others are discovered from them (default: WALNUT_ENDPOINTS, the current context, or "
                            + DEFAULT_ENDPOINTS + ").")
    public String endpoints;

    @Option(names = "--context", paramLabel = "NAME", description = "Cluster to connect to; see 'walnut context'.")
    @Nullable
    String context;

    @Option(
            names = "--deadline",
            paramLabel = "TIME",
            defaultValue = "30s",
            converter = TimeConverter.class,
            description = "Total time for a call, retries included: 500ms, 30s, 2m (default: ${DEFAULT-VALUE}).")
    public Duration deadline;

    @Option(
            names = {"-v", "--debug"},
            description = "Print the stack trace of a failure.")
    boolean debug;

    @Mixin
    CredentialOptions credentialOptions;

    /** What the options, the variables and the context add up to. */
    Map<String, String> credentials = Map.of();

    /** Whether the user named no node. */
    boolean isDefault() {
        return endpoints.equals(DEFAULT_ENDPOINTS);
    }

    /** Connects with a short deadline, so that a member that hangs does not hold up the answers of the others. */
    public Walnut connectForSurvey(Terminal terminal) {
        return connect(terminal, deadline.compareTo(LONGEST_ASK) < 0 ? deadline : LONGEST_ASK);
    }

    /** Asks until the deadline, and fails with the reasons. */
    public ClusterStatus awaitStatus(Terminal terminal) {
        try (Walnut walnut = connect(terminal)) {
            return walnut.status();
        }
    }

    public Walnut connect(Terminal terminal) {
        return connect(terminal, deadline);
    }

    /** Returns options with which another command of this process reaches the same cluster, as the same caller. */
    public List<String> asArguments() {
        List<String> arguments = new ArrayList<>(List.of("--endpoints=" + endpoints));
        arguments.addAll(CredentialOptions.asArguments(credentials));
        return arguments;
    }

    public Walnut connect(Terminal terminal, Duration limit) {
        try {
            return CredentialOptions.apply(credentials, terminal.connect().apply(endpoints, limit))
                    .build();
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), String.valueOf(e.getMessage()), e);
        }
    }

    /** Parses a duration above zero, such as {@code 500ms}, {@code 30s} or {@code 7d}. */
    public static final class TimeConverter implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            Duration duration = UnitOptions.duration(text);
            if (duration.isZero()) {
                throw new TypeConversionException("'" + text + "' is too short; expected 1ms or more");
            }
            return duration;
        }
    }
}
