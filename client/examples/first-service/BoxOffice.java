import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.*;
import io.walnut.client.Record; // java.lang has one, too

/** Holds a seat until it is paid or its time is up. See docs/start/first-service.md. */
void main() throws InterruptedException {
    String nodes = System.getenv().getOrDefault("WALNUT_ENDPOINTS", "127.0.0.1:7420,127.0.0.1:7430,127.0.0.1:7440");
    try (Walnut walnut = Walnut.connect(nodes)) {
        walnut.createLogIfAbsent("requests");
        walnut.createLogIfAbsent("replies");
        walnut.createLogIfAbsent("seats", LogSettings.KEEP_ALL.withIndexKeys(true));
        JobQueue requests = walnut.queue("requests", "box-office");
        requests.create();
        try (QueueConsumer _ = requests.consumer(job -> handle(walnut, job)).start()) {
            if (IO.readln("Running. Press Enter to stop.\n") == null) {
                Thread.currentThread().join(); // without input, run until killed
            }
        }
    }
}

List<LogAppend> handle(Walnut walnut, Job job) throws QueueConsumer.RejectedJobException {
    byte[] seat = job.record().key().orElseThrow(() -> new QueueConsumer.RejectedJobException("it names no seat"));
    VersionedHistory events = walnut.history("seats", seat).all();
    String state = events.isEmpty() ? "free" : text(events.getLast().record().value());
    AppendCondition unchanged = AppendCondition.keyUnchanged(events.version());
    return switch (text(job.value()) + " " + state) {
        case "hold free" -> List.of(
                LogAppend.to("seats", record(seat, "held")).onlyIf(unchanged),
                LogAppend.to("requests", record(seat, "expire").withDueTime(Instant.now().plusSeconds(30))),
                reply(seat, "held for 30 seconds"));
        case "pay held" -> List.of(LogAppend.to("seats", record(seat, "sold")).onlyIf(unchanged), reply(seat, "sold"));
        case "expire held" -> List.of(LogAppend.to("seats", record(seat, "free")).onlyIf(unchanged));
        case "expire sold" -> List.of();
        default -> List.of(reply(seat, "refused, because it is " + state));
    };
}

LogAppend reply(byte[] seat, String outcome) {
    return LogAppend.to("replies", record(seat, text(seat) + ": " + outcome));
}

Record record(byte[] seat, String value) {
    return Record.of(seat, value.getBytes(UTF_8));
}

String text(byte[] bytes) {
    return new String(bytes, UTF_8);
}
