package io.walnut.chaos.compare;

import com.sun.management.ThreadMXBean;
import com.sun.tools.attach.AttachNotSupportedException;
import com.sun.tools.attach.VirtualMachine;
import java.io.Closeable;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;
import org.jspecify.annotations.Nullable;

/** Counts the work of a JVM from outside: its allocations through JMX, and its system calls and thread switches with {@code perf}. */
final class WorkCounter implements Closeable {
    static final String SYSTEM_CALLS = "raw_syscalls:sys_enter";
    static final String THREAD_SWITCHES = "context-switches";

    private final long pid;
    private final JMXConnector connector;
    private final ThreadMXBean threads;
    private @Nullable Process perf;
    private long bytesAtStart;
    private double secondsAtStart;

    @SuppressWarnings("BanJNDI") // the address is that of a JVM which this command has started
    WorkCounter(long pid) throws IOException, AttachNotSupportedException {
        this.pid = pid;
        VirtualMachine jvm = VirtualMachine.attach(Long.toString(pid));
        try {
            connector = JMXConnectorFactory.connect(new JMXServiceURL(jvm.startLocalManagementAgent()));
        } finally {
            jvm.detach();
        }
        threads = ManagementFactory.getPlatformMXBean(connector.getMBeanServerConnection(), ThreadMXBean.class);
    }

    void start() throws IOException {
        perf = startPerf();
        bytesAtStart = threads.getTotalThreadAllocatedBytes();
        secondsAtStart = seconds();
    }

    /** Returns null if {@code perf} is missing or lacks the permission. It counts while its command runs, which waits for its input to end. */
    private @Nullable Process startPerf() {
        var command = new ProcessBuilder(
                "perf",
                "stat",
                "-x,",
                "-e",
                SYSTEM_CALLS + "," + THREAD_SWITCHES,
                "-p",
                Long.toString(pid),
                "--",
                "sh",
                "-c",
                "echo; cat");
        try {
            Process started = command.start();
            return started.getInputStream().read() < 0 ? null : started;
        } catch (IOException e) {
            return null;
        }
    }

    WorkCounts stop() throws IOException {
        double seconds = seconds() - secondsAtStart;
        long bytes = threads.getTotalThreadAllocatedBytes() - bytesAtStart;
        String output = "";
        if (perf != null) {
            perf.getOutputStream().close();
            output = new String(perf.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
        }
        return new WorkCounts((double) bytes, count(output, SYSTEM_CALLS), count(output, THREAD_SWITCHES), seconds);
    }

    /** Returns the count of an event in the output of {@code perf stat}, or NaN. */
    static double count(String output, String event) {
        Matcher line = Pattern.compile("(?m)^(\\d+),," + event + ",").matcher(output);
        return line.find() ? Double.parseDouble(line.group(1)) : Double.NaN;
    }

    private double seconds() throws IOException {
        ProcessorTime time = ProcessorTime.read(List.of(pid));
        return time.total() - time.compilers();
    }

    @Override
    public void close() throws IOException {
        if (perf != null) {
            perf.getOutputStream().close();
        }
        connector.close();
    }
}
