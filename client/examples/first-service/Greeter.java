import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.*;
import io.walnut.client.Record; // java.lang has one, too

/** Appends a greeting for each name. See docs/start/first-service.md. */
void main() {
    try (Walnut walnut = Walnut.connect(System.getenv().getOrDefault("WALNUT_ENDPOINTS", "127.0.0.1:7420"))) {
        walnut.createLogIfAbsent("names");
        walnut.createLogIfAbsent("greetings");
        try (Worker _ = walnut.worker("greeter", "names").startForEach((_, name) -> {
            String greeting = "Hello, " + new String(name.value(), UTF_8);
            return List.of(LogAppend.to("greetings", Record.of(greeting.getBytes(UTF_8))));
        })) {
            IO.readln("Running. Press Enter to stop.\n");
        }
    }
}
