package io.walnut.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.walnut.node.Main;
import java.io.File;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine.Command;

/** In a process of its own, since a JVM reads these settings once. The system's resolver is replaced by a hosts file. */
@Tag("full")
class AddressCacheTest {
    private static final String NAME = "walnut-1.example";

    @TempDir
    Path directory;

    @Test
    void aNameThatAppearsAfterAFailedLookupIsFoundByTheNextOne() throws Exception {
        assertThat(run(Lookup.class, "lookup")).contains("unknown, then /127.0.0.7");
    }

    @Test
    void theLastAddressStaysValidWhileLookupsFail() throws Exception {
        assertThat(run(Outage.class, "outage")).contains("first 127.0.0.7, unknown 127.0.0.7, then 127.0.0.8");
    }

    private String run(Class<? extends PluginCommand> plugin, String name) throws Exception {
        Path services = directory.resolve("META-INF/services");
        Files.createDirectories(services);
        Files.writeString(services.resolve(PluginCommand.class.getName()), plugin.getName());
        Path hosts = Files.writeString(directory.resolve("hosts"), "127.0.0.1 localhost\n");

        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-Djdk.net.hosts.file=" + hosts,
                        "-cp",
                        directory + File.pathSeparator + System.getProperty("java.class.path"),
                        Main.class.getName(),
                        name)
                .redirectErrorStream(true)
                .start();

        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }

    /** Looks a name up before, while and after the hosts file lacks it. */
    @Command(name = "outage")
    public static final class Outage implements PluginCommand, Callable<Integer> {
        @Override
        public Integer call() throws Exception {
            Path hosts = Path.of(System.getProperty("jdk.net.hosts.file"));
            Files.writeString(hosts, "127.0.0.7 " + NAME + "\n");
            String first = address();
            Files.writeString(hosts, "127.0.0.1 localhost\n");
            Thread.sleep(1_500);
            String outage = address();
            Files.writeString(hosts, "127.0.0.8 " + NAME + "\n");
            String last = outage;
            for (int i = 0; i < 50 && last.equals(outage); i++) {
                Thread.sleep(100);
                last = address();
            }
            System.out.println("first " + first + ", unknown " + outage + ", then " + last);
            return 0;
        }

        private static String address() throws UnknownHostException {
            return InetAddress.getAllByName(NAME)[0].getHostAddress();
        }
    }

    /** Looks a name up before and after it is added to the hosts file. */
    @Command(name = "lookup")
    public static final class Lookup implements PluginCommand, Callable<Integer> {
        @Override
        public Integer call() throws Exception {
            try {
                InetAddress.getAllByName(NAME);
                return 1;
            } catch (UnknownHostException e) {
                System.out.print("unknown, then ");
            }
            Files.writeString(Path.of(System.getProperty("jdk.net.hosts.file")), "127.0.0.7 " + NAME + "\n");
            System.out.println("/" + InetAddress.getAllByName(NAME)[0].getHostAddress());
            return 0;
        }
    }
}
