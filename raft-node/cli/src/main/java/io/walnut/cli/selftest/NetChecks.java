package io.walnut.cli.selftest;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.walnut.cli.output.Finding;
import io.walnut.client.HostPort;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/** Measures the way from this machine to one address. */
final class NetChecks {
    private static final int CONNECT_MS = 5_000;
    private static final int GREETING_MS = 1_000;
    private static final int PINGS = 25;
    private static final Duration GRACE = Duration.ofSeconds(30);

    private final String name;
    private final Duration duration;

    /** Sends bytes to the other side, and returns its Unix time in microseconds once it has all of them. */
    interface Ping {
        long send(int bytes) throws IOException;
    }

    /** @param duration how long to measure the bandwidth */
    NetChecks(String name, Duration duration) {
        this.name = name;
        this.duration = duration;
    }

    /** Measures everything if a {@link NetListener} answers, and otherwise only the time to connect. */
    List<Finding> towards(HostPort address) throws InterruptedException {
        try (Socket socket = new Socket()) {
            InetSocketAddress resolved = new InetSocketAddress(address.host(), address.port());
            socket.setTcpNoDelay(true);
            socket.bind(null); // loads classes, which would count as time to connect
            long begin = System.nanoTime();
            socket.connect(resolved, CONNECT_MS);
            long connectUs = microsSince(begin);
            return greets(socket) ? measure(pingOver(socket)) : List.of(NetVerdicts.onlyReached(name, connectUs));
        } catch (UnknownHostException e) {
            return List.of(Finding.ok(name, "unknown host").fail("correct the name, or add it to DNS"));
        } catch (IOException e) {
            return List.of(Finding.ok(name, String.valueOf(e.getMessage()))
                    .fail("start the node or 'walnut selftest net --listen' there, and check firewalls and routes"));
        }
    }

    private static boolean greets(Socket socket) {
        byte[] expected = NetListener.GREETING.getBytes(US_ASCII);
        try {
            socket.setSoTimeout(GREETING_MS);
            return Arrays.equals(socket.getInputStream().readNBytes(expected.length), expected);
        } catch (IOException e) {
            return false; // most programs wait for the caller to speak
        }
    }

    private static Ping pingOver(Socket socket) throws IOException {
        socket.setSoTimeout(0);
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] request = new byte[Integer.BYTES + NetListener.MOST_BYTES];
        ThreadLocalRandom.current().nextBytes(request);
        return bytes -> {
            ByteBuffer.wrap(request).putInt(bytes);
            socket.getOutputStream().write(request, 0, Integer.BYTES + bytes);
            return in.readLong();
        };
    }

    List<Finding> measure(Ping ping) throws InterruptedException {
        try {
            return TimeLimit.call(duration.plus(GRACE), () -> timeAndBandwidth(ping));
        } catch (IOException e) {
            return List.of(Finding.ok(name, e.getMessage() == null ? "the connection was closed" : e.getMessage())
                    .fail("the test broke off; check that the other side still runs, and the MTU of the route"));
        }
    }

    private List<Finding> timeAndBandwidth(Ping ping) throws IOException {
        long[] tripsUs = new long[PINGS];
        long shortestUs = Long.MAX_VALUE;
        long aheadUs = 0;
        for (int i = 0; i < PINGS; i++) {
            long sentUs = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());
            long begin = System.nanoTime();
            long thereUs = ping.send(0);
            tripsUs[i] = microsSince(begin);
            if (tripsUs[i] < shortestUs) { // the shortest trip says most exactly when the other clock was read
                shortestUs = tripsUs[i];
                aheadUs = thereUs - sentUs - shortestUs / 2;
            }
        }
        Arrays.sort(tripsUs);
        long sends = 0;
        long begin = System.nanoTime();
        do {
            ping.send(NetListener.MOST_BYTES);
            sends++;
        } while (System.nanoTime() - begin < duration.toNanos());
        long tookUs = microsSince(begin);
        // Nothing flows while an answer is on its way. The lower bound keeps noise from inflating the figure.
        long sendingUs = Math.max(tookUs - sends * shortestUs, tookUs / 4 + 1);
        return List.of(
                NetVerdicts.roundTrip(name, tripsUs[PINGS / 2], tripsUs[PINGS - 1]),
                NetVerdicts.bandwidth(name, Math.round(sends * NetListener.MOST_BYTES * 1e6 / sendingUs)),
                NetVerdicts.clock(name, aheadUs, shortestUs / 2 + 1));
    }

    private static long microsSince(long beginNanos) {
        return TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - beginNanos);
    }
}
