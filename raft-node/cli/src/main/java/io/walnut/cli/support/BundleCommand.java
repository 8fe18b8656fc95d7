package io.walnut.cli.support;

import io.walnut.cli.options.ClientOptions;
import io.walnut.cli.output.ExitCode;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.Terminal;
import io.walnut.text.Printable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut support-bundle}. */
@Command(
        name = "support-bundle",
        mixinStandardHelpOptions = true,
        description = {
            "Collect what is needed to investigate a problem into one zip file.",
            "It has the state of the cluster, and the configuration, metrics, threads and latest log lines of each node that"
                    + " answers. It has names of hosts, logs and principals, but no key, token or record.",
            "Needs the role admin, and takes at most --deadline. Exit code 4: no node answered."
        })
public final class BundleCommand implements Callable<Integer> {
    private final Terminal terminal;

    @Parameters(
            arity = "0..1",
            paramLabel = "FILE",
            description = "A new file, or - for standard output (default: walnut-support-TIME.zip).")
    @Nullable
    Path file;

    @Mixin
    ClientOptions client;

    @Spec
    CommandSpec spec;

    public BundleCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        Path target =
                file != null ? file : Path.of("walnut-support-" + now.toString().replaceAll("[-:]", "") + ".zip");
        boolean piped = target.toString().equals("-");
        if (piped && terminal.screen()) {
            throw wrong("standard output is a terminal; redirect it to a file");
        }
        if (!piped) {
            requireNew(target);
        }
        Bundle bundle = new BundleSources(terminal, client).collect();
        byte[] zip = bundle.zip(now);
        long missing = bundle.parts().stream()
                .filter(part -> part.get("error") != null)
                .count();
        if (piped) {
            terminal.out().write(zip);
            terminal.flush();
        } else {
            write(target, zip);
            print(target, zip.length, bundle, missing == 0);
        }
        if (missing > 0) {
            terminal.err()
                    .println("walnut: " + missing + " of " + bundle.parts().size()
                            + " parts are incomplete; manifest.json in the bundle says why");
        }
        return ExitCode.OK;
    }

    /** Checked first, so that a mistake does not waste the collection. */
    private void requireNew(Path target) {
        if (Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
            throw wrong(target + " exists; expected the name of a new file");
        }
        Path directory = target.toAbsolutePath().getParent();
        if (directory == null || !Files.isDirectory(directory) || !Files.isWritable(directory)) {
            throw wrong(
                    directory + " is no directory that you can write to; name another file, or - for standard output");
        }
    }

    private static void write(Path target, byte[] zip) throws IOException {
        FileAttribute<?>[] ownerOnly =
                target.getFileSystem().supportedFileAttributeViews().contains("posix")
                        ? new FileAttribute<?>[] {
                            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
                        }
                        : new FileAttribute<?>[0];
        OutputStream out = Channels.newOutputStream(Files.newByteChannel(
                target, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), ownerOnly));
        try (out) {
            out.write(zip);
        } catch (IOException e) {
            Files.deleteIfExists(target);
            throw new IOException(target + " cannot be written: " + e.getMessage(), e);
        }
    }

    private void print(Path target, int bytes, Bundle bundle, boolean complete) throws IOException {
        if (client.output() == Output.TABLE) {
            client.output().print(terminal, List.of("part", "bytes", "error"), bundle.parts());
            terminal.print(Printable.of("wrote " + target + ", " + bytes + " bytes"));
            terminal.flush();
            return;
        }
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put("file", target.toString());
        fields.put("bytes", bytes);
        fields.put("complete", complete);
        fields.put("parts", bundle.parts());
        client.output().print(terminal, fields);
    }

    private ParameterException wrong(String message) {
        return new ParameterException(spec.commandLine(), message);
    }
}
