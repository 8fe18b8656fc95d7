package io.walnut.deploy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs programs for tests. */
final class Shell {
    private static final long LIMIT_MINUTES = 8;

    private Shell() {}

    record Ended(int exitCode, String out, String err) {
        /** Returns the standard output, or throws if the program has failed. */
        String orThrow() throws IOException {
            if (exitCode != 0) {
                throw new IOException("exit code " + exitCode + "\n" + out + err);
            }
            return out;
        }
    }

    static Ended run(Map<String, String> environment, String input, List<String> command)
            throws IOException, InterruptedException {
        Path in = Files.writeString(Files.createTempFile("shell-", ".in"), input);
        Path out = Files.createTempFile("shell-", ".out");
        Path err = Files.createTempFile("shell-", ".err");
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectInput(in.toFile())
                .redirectOutput(out.toFile())
                .redirectError(err.toFile());
        builder.environment().putAll(environment);
        Process process = builder.start();
        try {
            if (!process.waitFor(LIMIT_MINUTES, TimeUnit.MINUTES)) {
                throw new IOException(command + " did not end\n" + Files.readString(out) + Files.readString(err));
            }
            return new Ended(process.exitValue(), Files.readString(out), Files.readString(err));
        } finally {
            process.destroyForcibly();
            Files.delete(in);
            Files.delete(out);
            Files.delete(err);
        }
    }

    /** Writes a bash script that stands in for a program. */
    static void install(Path file, String script) throws IOException {
        Files.createDirectories(file.getParent());
        Files.writeString(file, "#!/usr/bin/env bash\n" + script);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
}
