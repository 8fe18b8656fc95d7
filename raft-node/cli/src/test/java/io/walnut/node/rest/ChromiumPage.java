package io.walnut.node.rest;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpServer;
import io.walnut.testing.Prerequisites;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A page with an origin of its own, in a headless Chromium. Its script sends text to the test by calling {@code report}. */
final class ChromiumPage implements AutoCloseable {
    private static final String PAGE = """
    <!doctype html><meta charset="utf-8"><body><script type="module">
    let sent = Promise.resolve();
    const report = text => sent = sent.then(() => fetch('/report', {method: 'POST', body: text}));
    try { SCRIPT } catch (error) { report('failed: ' + error); }
    </script>""";

    private final Path program = findChromium();
    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final BlockingQueue<String> reports = new LinkedBlockingQueue<>();
    private final Path directory;
    private @Nullable Process browser;

    ChromiumPage(Path directory) throws IOException {
        this.directory = Files.createDirectories(directory);
        server.createContext("/report", exchange -> {
            try (exchange) {
                reports.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
                exchange.sendResponseHeaders(204, -1);
            }
        });
        server.start();
    }

    private static Path findChromium() {
        return Stream.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator, -1))
                .map(each -> Path.of(each, "chromium"))
                .filter(Files::isExecutable)
                .findFirst()
                .orElseGet(() -> Prerequisites.missing("chromium is not installed"));
    }

    String origin() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    void run(String script) throws IOException {
        server.createContext("/page", exchange -> {
            try (exchange) {
                exchange.getResponseHeaders().set("Content-Type", "text/html");
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody().write(PAGE.replace("SCRIPT", script).getBytes(UTF_8));
            }
        });
        List<String> command = new ArrayList<>(List.of(
                program.toString(),
                "--headless",
                "--disable-gpu",
                "--disable-quic",
                "--disable-dev-shm-usage",
                "--no-first-run",
                "--no-proxy-server",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                "--user-data-dir=" + directory,
                origin() + "/page"));
        if ("root".equals(System.getProperty("user.name"))) {
            command.add(1, "--no-sandbox"); // it does not start as root otherwise
        }
        browser = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile())
                .start();
    }

    String nextReport() throws Exception {
        String report = reports.poll(2, TimeUnit.MINUTES);
        if (report == null) {
            throw new AssertionError(
                    "the page reports nothing; Chromium printed: " + Files.readString(directory.resolve("output")));
        }
        return report;
    }

    @Override
    public void close() {
        if (browser != null) {
            List<ProcessHandle> children = browser.descendants().toList();
            browser.destroyForcibly();
            children.forEach(ProcessHandle::destroyForcibly);
            var _ = browser.onExit().join();
        }
        server.stop(0);
    }
}
