package io.walnut.node.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.walnut.node.config.EffectiveConfig;
import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.Exposition;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.text.Printable;
import io.walnut.text.Secrets;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.RuntimeMXBean;
import java.lang.management.ThreadInfo;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What a node adds to a support bundle. Everything comes from memory, so a hanging disk does not hold it up. The environment, system
 * properties, certificates, the access file and the audit log are never read.
 */
public final class NodeReport {
    private static final int MOST_FRAMES = 64;
    private static final int MOST_CHARS = 1 << 20;

    /** Sizes and switches of the JVM. Other options have free text, which may be a secret. */
    private static final Pattern PLAIN_OPTION = Pattern.compile("-XX:[+-]\\w+|(-XX:\\w+=|-X[a-z]{2})[0-9.]+[kKmMgG]?");

    private static final ObjectMapper JSON = new ObjectMapper();

    private static volatile @Nullable EffectiveConfig started;

    private final NodeConfig config;
    private final NodeMetrics metrics;

    public NodeReport(NodeConfig config, NodeMetrics metrics) {
        this.config = config;
        this.metrics = metrics;
    }

    /** Remembers where the values of this process came from. Its file may change while it runs. */
    public static void startedWith(EffectiveConfig effective) {
        started = effective;
    }

    /** Returns texts by file name. */
    public Map<String, String> files() throws IOException {
        Map<String, String> files = new LinkedHashMap<>();
        files.put("process.json", process());
        files.put("config.json", configuration());
        files.put("metrics.txt", metrics());
        files.put("threads.txt", threads());
        files.replaceAll((_, text) -> Secrets.hide(text));
        // One by one, so that a key that was cut off does not hide all later lines.
        files.put(
                "node.log",
                LogControl.ofThisProcess().map(LogControl::recentLines).orElse(List.of()).stream()
                        .map(line -> Secrets.hide(line) + "\n")
                        .collect(Collectors.joining()));
        files.replaceAll((_, text) -> text.length() > MOST_CHARS ? text.substring(0, MOST_CHARS) + "\n[cut]\n" : text);
        return files;
    }

    private String process() throws IOException {
        RuntimeMXBean jvm = ManagementFactory.getRuntimeMXBean();
        Runtime runtime = Runtime.getRuntime();
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("node", config.nodeId());
        fields.put("version", BuildVersion.version());
        fields.put("java", jvm.getVmVendor() + " " + Runtime.version());
        fields.put(
                "system",
                String.join(
                        " ",
                        System.getProperty("os.name"),
                        System.getProperty("os.version"),
                        System.getProperty("os.arch")));
        fields.put("processors", runtime.availableProcessors());
        fields.put("load", ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage());
        fields.put("heap_used_bytes", runtime.totalMemory() - runtime.freeMemory());
        fields.put("heap_max_bytes", runtime.maxMemory());
        fields.put("started", Instant.ofEpochMilli(jvm.getStartTime()).toString());
        fields.put("time", Instant.now().toString());
        fields.put(
                "jvm_options",
                jvm.getInputArguments().stream()
                        .filter(PLAIN_OPTION.asMatchPredicate())
                        .toList());
        return JSON.writeValueAsString(fields) + "\n";
    }

    /** A node that another program has started in its own process has values without origins. */
    private String configuration() throws IOException {
        EffectiveConfig effective = started;
        return JSON.writeValueAsString(
                        effective != null && effective.config().equals(config) ? rows(effective) : config.toString())
                + "\n";
    }

    /** Returns each value with its origin and without secrets, as {@code walnut config show} prints it. */
    public static List<Map<String, @Nullable Object>> rows(EffectiveConfig effective) {
        List<Map<String, @Nullable Object>> rows = new ArrayList<>();
        effective.values().forEach((key, found) -> {
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("key", key);
            row.put("value", Secrets.hide(found.text()));
            row.put("origin", found.origin().toString());
            rows.add(row);
        });
        return rows;
    }

    private String metrics() throws IOException {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        Map<String, String> build = Map.of(
                "version", BuildVersion.version(), "java", Runtime.version().toString());
        PrometheusTextFormatWriter.create()
                .write(text, Exposition.of(metrics, build).scrape());
        return text.toString(UTF_8);
    }

    /** The JVM lists virtual threads only into a file, so they are missing. */
    private static String threads() {
        StringBuilder text = new StringBuilder();
        for (ThreadInfo thread : ManagementFactory.getThreadMXBean().dumpAllThreads(false, false, MOST_FRAMES)) {
            text.append(Printable.of("\"" + thread.getThreadName() + "\" " + thread.getThreadState()
                    + (thread.getLockName() == null ? "" : " on " + thread.getLockName())
                    + (thread.getLockOwnerName() == null ? "" : " held by \"" + thread.getLockOwnerName() + "\"")));
            for (StackTraceElement frame : thread.getStackTrace()) {
                text.append("\n\tat ").append(frame);
            }
            text.append("\n\n");
        }
        return text.toString();
    }
}
