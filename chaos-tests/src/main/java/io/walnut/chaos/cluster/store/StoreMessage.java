package io.walnut.chaos.cluster.store;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A request or response of HTTP/1.1, with the headers as they were sent, because a signature covers them. Immutable. */
public final class StoreMessage {
    private static final int MAX_HEAD_BYTES = 64 << 10;
    private static final int MAX_BODY_BYTES = 256 << 20;
    private static final int EMPTY_LINE = 0x0d0a0d0a;

    /** Each line ends with CR LF. */
    private final String head;

    private final byte[] body;

    private StoreMessage(String head, byte[] body) {
        this.head = head;
        this.body = body;
    }

    /** Returns an error of S3. */
    public static StoreMessage error(int status, String code) {
        return response(status, "<Error><Code>" + code + "</Code></Error>");
    }

    public static StoreMessage response(int status, String body) {
        return new StoreMessage(
                "HTTP/1.1 " + status + " Injected\r\nContent-Length: " + body.length() + "\r\n",
                body.getBytes(ISO_8859_1));
    }

    /** A request without a length has no body. A response without one ends with its connection, and its chunks are not decoded. */
    static StoreMessage read(InputStream in) throws IOException {
        StringBuilder lines = new StringBuilder();
        for (int lastFour = 0; lastFour != EMPTY_LINE; ) {
            int next = in.read();
            if (next < 0 || lines.length() > MAX_HEAD_BYTES) {
                throw new EOFException("found no end of the headers after " + lines.length() + " bytes");
            }
            lines.append((char) next);
            lastFour = lastFour << 8 | next;
        }
        String head = lines.substring(0, lines.length() - 2).replaceFirst("(?im)^Connection:.*\r\n", "");
        int length = contentLength(head);
        int most = length >= 0 ? length : head.startsWith("HTTP/") ? MAX_BODY_BYTES : 0;
        var message = new StoreMessage(head, in.readNBytes(Math.min(most, MAX_BODY_BYTES)));
        if (message.isCut()) {
            throw new EOFException("found " + message.bodyBytes() + " bytes of a body, expected " + length);
        }
        return message;
    }

    private static int contentLength(String head) {
        Matcher header = Pattern.compile("(?im)^Content-Length: *(\\d{1,9})$").matcher(head);
        return header.find() ? Integer.parseInt(header.group(1)) : -1;
    }

    void write(OutputStream out, boolean lastOfConnection) throws IOException {
        out.write((head + (lastOfConnection ? "Connection: close\r\n" : "") + "\r\n").getBytes(ISO_8859_1));
        out.write(body);
    }

    String method() {
        return head.split(" ", 2)[0];
    }

    /** Returns the path and the query of a request. */
    String target() {
        return head.split(" ", 3)[1];
    }

    int bodyBytes() {
        return body.length;
    }

    int bodyHash() {
        return Arrays.hashCode(body);
    }

    boolean isCut() {
        return body.length < contentLength(head);
    }

    /** Returns a copy that ends in the middle of its body. */
    public StoreMessage cut() throws IOException {
        if (contentLength(head) < 1) {
            throw new IOException("the connection ends before the response");
        }
        return new StoreMessage(head, Arrays.copyOf(body, body.length / 2));
    }

    /** Returns a copy with one wrong bit in its body, if it has one. */
    public StoreMessage withFlippedBit(Random random) {
        byte[] changed = body.clone();
        if (changed.length > 0) {
            changed[random.nextInt(changed.length)] ^= (byte) (1 << random.nextInt(Byte.SIZE));
        }
        return new StoreMessage(head, changed);
    }
}
