package io.walnut.chaos.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Seconds of processor time, from Linux's {@code /proc}.
 *
 * @param processes user and system time of the load generator and then of each node
 * @param compilers the part of that time that the JIT compilers used
 * @param others user time of all other processes, plus the time that a hypervisor withheld. System time is left out, because kernel
 *     threads write back the pages of the system under test
 */
record ProcessorTime(double elapsed, List<Double> processes, double compilers, double others) {
    private static final double TICKS_PER_SECOND = 100;
    private static final double QUIET_COMPILER_SHARE = 0.05;
    private static final double TOLERATED_OTHER_CORES = 0.1;

    /** The file {@code stat} of a process or thread. */
    record TaskTime(String name, double user, double system) {
        static TaskTime parse(String stat) {
            int nameEnd = stat.lastIndexOf(')');
            String[] fields = stat.substring(nameEnd + 2).split(" ", -1);
            return new TaskTime(
                    stat.substring(stat.indexOf('(') + 1, nameEnd), seconds(fields[11]), seconds(fields[12]));
        }
    }

    /** Reads the counters. Only the difference between two readings has a meaning. */
    static ProcessorTime read(List<Long> pids) throws IOException {
        List<Double> processes = new ArrayList<>();
        double compilers = 0;
        double others = userAndStolen(Files.readAllLines(Path.of("/proc/stat")).getFirst());
        for (long pid : pids) {
            TaskTime time = TaskTime.parse(Files.readString(Path.of("/proc/" + pid + "/stat")));
            processes.add(time.user + time.system);
            others -= time.user;
            compilers += compilerSeconds(pid);
        }
        return new ProcessorTime(System.nanoTime() / 1e9, processes, compilers, others);
    }

    static double userAndStolen(String cpuLine) {
        String[] fields = cpuLine.split(" +", -1);
        return seconds(fields[1]) + seconds(fields[2]) + seconds(fields[8]);
    }

    private static double compilerSeconds(long pid) throws IOException {
        double sum = 0;
        try (var threads = Files.newDirectoryStream(Path.of("/proc/" + pid + "/task"))) {
            for (Path thread : threads) {
                try {
                    TaskTime time = TaskTime.parse(Files.readString(thread.resolve("stat")));
                    sum += time.name.contains("CompilerThre") ? time.user + time.system : 0;
                } catch (IOException e) {
                    // The thread has ended. The JVM options keep compiler threads from ending.
                }
            }
        }
        return sum;
    }

    private static double seconds(String ticks) {
        return Long.parseLong(ticks) / TICKS_PER_SECOND;
    }

    ProcessorTime minus(ProcessorTime earlier) {
        return add(earlier, -1);
    }

    ProcessorTime plus(ProcessorTime other) {
        return add(other, 1);
    }

    private ProcessorTime add(ProcessorTime other, int sign) {
        return new ProcessorTime(
                elapsed + sign * other.elapsed,
                IntStream.range(0, processes.size())
                        .mapToObj(i -> processes.get(i) + sign * other.processes.get(i))
                        .toList(),
                compilers + sign * other.compilers,
                others + sign * other.others);
    }

    double total() {
        return processes.stream().mapToDouble(Double::doubleValue).sum();
    }

    double compilerShare() {
        return compilers / total();
    }

    boolean settled() {
        return compilerShare() < QUIET_COMPILER_SHARE;
    }

    double otherCores() {
        return others / elapsed;
    }

    boolean disturbed() {
        return otherCores() > TOLERATED_OTHER_CORES;
    }
}
