import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.*;
import io.walnut.client.Record; // java.lang has one, too

/** Appends a greeting for each name. See docs/start/first-service.md. */
void main() throws InterruptedException {
    String nodes = System.getenv().getOrDefault("WALNUT_ENDPOINTS", "127.0.0.1:7420,127.0.0.1:7430,127.0.0.1:7440");
    try (Walnut walnut = Walnut.connect(nodes)) {
        walnut.createLogIfAbsent("names");
        walnut.createLogIfAbsent("greetings");
        try (Worker _ = walnut.worker("greeter", "names").startForEach((_, name) -> {
            String greeting = "Hello, " + new String(name.value(), UTF_8);
            return List.of(LogAppend.to("greetings", Record.of(greeting.getBytes(UTF_8))));
        })) {
            if (IO.readln("Running. Press Enter to stop.\n") == null) {
                Thread.currentThread().join(); // without input, run until killed
            }
        }
    }
}
