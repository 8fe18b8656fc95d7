import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.LogSettings;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;

/**
 * Takes orders over HTTP, invoices each of them once, and keeps a running total. All of its state is in Walnut, so any number of
 * instances can run, and each can be killed at any time.
 *
 * <pre>
 * PUT /orders/ID -> orders/0..3 -> two billing workers -> invoices -> projector -> totals -> GET /totals
 * </pre>
 */
public final class OrderService {
    private static final List<String> ORDERS = List.of("orders/0", "orders/1", "orders/2", "orders/3");
    private static final String INVOICES = "invoices";
    private static final String TOTALS = "totals";
    private static final Duration RETENTION = Duration.ofHours(1);
    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final int MAX_ATTEMPTS = 20;

    private record Answer(int status, String text) {}

    private record Totals(long orders, long cents) {}

    private final Walnut walnut;
    private final List<OrderLog> orderLogs = ORDERS.stream().map(OrderLog::new).toList();

    private OrderService(Walnut walnut) {
        this.walnut = walnut;
    }

    public static void main(String[] args) throws IOException {
        if (args.length != 2 || !args[1].matches("\\d{1,5}")) {
            System.err.println("found " + List.of(args) + "; expected ENDPOINTS HTTP_PORT, as in 127.0.0.1:7420 8080");
            System.exit(2);
        }
        new OrderService(Walnut.connect(args[0])).start(Integer.parseInt(args[1]));
    }

    private void start(int port) throws IOException {
        LogSettings forAnHour = LogSettings.KEEP_ALL.withMaxAge(RETENTION);
        ORDERS.forEach(log -> walnut.createLogIfAbsent(log, forAnHour));
        walnut.createLogIfAbsent(INVOICES, forAnHour);
        walnut.createLogIfAbsent(TOTALS, LogSettings.KEEP_ALL.withMaxRecords(1_000));

        HttpServer http = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
        http.setExecutor(Executors.newFixedThreadPool(16));
        http.createContext("/", this::serve);
        http.start();

        List<Worker> workers = List.of(
                walnut.worker("billing", ORDERS).lease(LEASE).start(OrderService::bill),
                walnut.worker("billing", ORDERS).lease(LEASE).start(OrderService::bill),
                walnut.worker("projector", List.of(INVOICES)).lease(LEASE).start(this::project));
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            http.stop(0);
            workers.forEach(Worker::close);
            walnut.close();
        }));
        System.out.println("Taking orders at http://127.0.0.1:" + http.getAddress().getPort());
    }

    /** Writes an invoice for each order. The worker stores the invoices and its position together. */
    private static List<LogAppend> bill(String log, List<StoredRecord> orders) {
        return orders.stream()
                .map(order -> LogAppend.to(INVOICES, order.record()))
                .toList();
    }

    /** Adds invoices to the totals. The last totals always match the cursor, so a restart replays nothing. */
    private List<LogAppend> project(String log, List<StoredRecord> invoices) {
        Totals before = totals();
        long cents = invoices.stream().mapToLong(OrderService::cents).sum();
        String after = (before.orders() + invoices.size()) + " " + (before.cents() + cents);
        return List.of(LogAppend.to(TOTALS, Record.of(after.getBytes(UTF_8))));
    }

    private Totals totals() {
        long end = walnut.describe(TOTALS).endOffset();
        if (end == 0) {
            return new Totals(0, 0);
        }
        try (LogReader last = walnut.read(TOTALS, end - 1)) {
            String[] numbers = new String(last.next().value(), UTF_8).split(" ");
            return new Totals(Long.parseLong(numbers[0]), Long.parseLong(numbers[1]));
        }
    }

    private static long cents(StoredRecord order) {
        return Long.parseLong(new String(order.value(), UTF_8));
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            Answer answer;
            try {
                answer = answer(
                        exchange.getRequestMethod() + " " + exchange.getRequestURI().getPath(),
                        new String(exchange.getRequestBody().readNBytes(64), UTF_8).strip());
            } catch (WalnutException e) {
                answer = new Answer(503, e.getMessage() + "; repeat the request");
            }
            byte[] body = (answer.text() + "\n").getBytes(UTF_8);
            exchange.getResponseHeaders().set("Content-Type", "text/plain; charset=utf-8");
            exchange.sendResponseHeaders(answer.status(), body.length);
            exchange.getResponseBody().write(body);
        }
    }

    private Answer answer(String request, String body) {
        if (request.equals("GET /totals")) {
            Totals totals = totals();
            return new Answer(200, "orders=" + totals.orders() + " cents=" + totals.cents());
        }
        if (!request.matches("PUT /orders/[\\w-]{1,64}")) {
            return new Answer(404, "found " + request + "; expected PUT /orders/ID or GET /totals");
        }
        if (!body.matches("\\d{1,9}")) {
            return new Answer(400, "the body is '" + body + "'; expected an amount in cents, such as 1250");
        }
        String id = request.substring("PUT /orders/".length());
        return orderLogs.get(Math.floorMod(id.hashCode(), orderLogs.size())).place(id, Long.parseLong(body));
    }

    /** One log of orders, and those of the last hour by their ids. */
    private final class OrderLog {
        private final String log;
        private final Map<String, StoredRecord> orders = new LinkedHashMap<>();
        private long end;

        OrderLog(String log) {
            this.log = log;
        }

        /**
         * Appends an order only if the log still ends where it had no order of this id. That also defeats other instances, and
         * late requests of instances that have been killed.
         */
        synchronized Answer place(String id, long cents) {
            Record order = Record.of(id.getBytes(UTF_8), Long.toString(cents).getBytes(UTF_8));
            for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
                StoredRecord known = orders.get(id);
                if (known != null) {
                    return cents(known) == cents
                            ? new Answer(200, "order " + id + " was placed before")
                            : new Answer(409, "order " + id + " is for " + cents(known) + " cents; use another id");
                }
                try {
                    var appended = walnut.append(log, AppendCondition.endsAt(end), order);
                    remember(new StoredRecord(appended.firstOffset(), appended.timestamp(), order));
                    return new Answer(201, "order " + id + " is placed");
                } catch (WalnutException.OffsetMismatch e) {
                    try (LogReader newer = walnut.read(log, ReadOptions.from(end).skipTrimmed())) {
                        newer.forEach(this::remember);
                    }
                    end = Math.max(end, e.endOffset());
                }
            }
            return new Answer(503, "other instances kept coming first; repeat the request");
        }

        private void remember(StoredRecord order) {
            String id = new String(order.key().orElseThrow(), UTF_8);
            orders.remove(id); // an expired id that is used again moves to the end
            orders.put(id, order);
            end = order.offset() + 1;
            Instant expired = order.timestamp().minus(RETENTION);
            var oldest = orders.values().iterator();
            while (oldest.next().timestamp().isBefore(expired)) {
                oldest.remove();
            }
        }
    }
}
