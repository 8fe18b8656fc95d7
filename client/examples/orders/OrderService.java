import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.walnut.client.AppendCondition;
import io.walnut.client.LogAppend;
import io.walnut.client.LogSettings;
import io.walnut.client.PartitionedLog;
import io.walnut.client.Record;
import io.walnut.client.StoredRecord;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.client.Worker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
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
    private static final String ORDERS = "orders";
    private static final String INVOICES = "invoices";
    private static final String TOTALS = "totals";
    private static final byte[] ALL_ORDERS = "all".getBytes(UTF_8);
    private static final Duration LEASE = Duration.ofSeconds(3);

    private record Answer(int status, String text) {}

    private record Totals(long orders, long cents) {}

    private final Walnut walnut;
    private final PartitionedLog orders;

    private OrderService(Walnut walnut) {
        this.walnut = walnut;
        this.orders = walnut.partitioned(ORDERS);
    }

    public static void main(String[] args) throws IOException {
        if (args.length != 2 || !args[1].matches("\\d{1,5}")) {
            System.err.println("found " + List.of(args) + "; expected ENDPOINTS HTTP_PORT, as in 127.0.0.1:7420 8080");
            System.exit(2);
        }
        new OrderService(Walnut.connect(args[0])).start(Integer.parseInt(args[1]));
    }

    private void start(int port) throws IOException {
        LogSettings forAnHour = LogSettings.KEEP_ALL.withMaxAge(Duration.ofHours(1));
        orders.createIfAbsent(4, forAnHour);
        walnut.createLogIfAbsent(INVOICES, forAnHour);
        walnut.createLogIfAbsent(TOTALS, LogSettings.KEEP_ALL.withCompactByKey(true));

        HttpServer http = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
        http.setExecutor(Executors.newFixedThreadPool(16));
        http.createContext("/", this::serve);
        http.start();

        Worker.Builder billing = walnut.worker("billing", ORDERS).lease(LEASE).deadLetters("bad-orders", 3);
        List<Worker> workers = List.of(
                billing.start(OrderService::bill),
                billing.start(OrderService::bill),
                walnut.worker("projector", INVOICES).lease(LEASE).start(this::project));
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            http.stop(0);
            workers.forEach(Worker::close);
            walnut.close();
        }));
        System.out.println("Taking orders at http://127.0.0.1:" + http.getAddress().getPort());
    }

    /** Writes an invoice for each order. An order without a valid amount makes this throw, and goes to the log bad-orders. */
    private static List<LogAppend> bill(String log, List<StoredRecord> orders) {
        return orders.stream()
                .map(order -> LogAppend.to(INVOICES, amount(order.key().orElseThrow(), cents(order))))
                .toList();
    }

    /** Adds invoices to the totals. The last totals always match the cursor, so a restart replays nothing. */
    private List<LogAppend> project(String log, List<StoredRecord> invoices) {
        Totals before = totals();
        long cents = invoices.stream().mapToLong(OrderService::cents).sum();
        String after = (before.orders() + invoices.size()) + " " + (before.cents() + cents);
        return List.of(LogAppend.to(TOTALS, Record.of(ALL_ORDERS, after.getBytes(UTF_8))));
    }

    private Totals totals() {
        return walnut.get(TOTALS, ALL_ORDERS)
                .map(newest -> new String(newest.value(), UTF_8).split(" "))
                .map(numbers -> new Totals(Long.parseLong(numbers[0]), Long.parseLong(numbers[1])))
                .orElse(new Totals(0, 0));
    }

    private static Record amount(byte[] id, long cents) {
        return Record.of(id, Long.toString(cents).getBytes(UTF_8));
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
        return place(request.substring("PUT /orders/".length()), Long.parseLong(body));
    }

    /** The log recognises a repeated id for a day, whichever instance sends it. */
    private Answer place(String id, long cents) {
        byte[] key = id.getBytes(UTF_8);
        try {
            return orders.partition(key).append(AppendCondition.idempotencyKey(id), amount(key, cents)).duplicate()
                    ? new Answer(200, "order " + id + " was placed before")
                    : new Answer(201, "order " + id + " is placed");
        } catch (WalnutException.IdempotencyConflict e) {
            return new Answer(409, "order " + id + " was placed with another amount; use another id");
        }
    }
}
