package io.walnut.chaos.compare;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** The values of all records: JSON that compresses moderately. There are too many for a compressor to see one twice in a block. */
final class SampleValues {
    private static final int COUNT = 1024;

    private final List<byte[]> values = new ArrayList<>();

    SampleValues(int bytes) {
        var random = new Random(1);
        for (int i = 0; i < COUNT; i++) {
            var text = new StringBuilder();
            while (text.length() < bytes) {
                text.append("{\"order\":" + random.nextInt(1_000_000_000) + ",\"customer\":\""
                        + Integer.toHexString(random.nextInt()) + "\",\"status\":\"accepted\",\"cents\":"
                        + random.nextInt(100_000) + "}");
            }
            values.add(text.substring(0, bytes).getBytes(StandardCharsets.US_ASCII));
        }
    }

    byte[] get(long number) {
        return values.get((int) (number % COUNT));
    }

    Path writeLines(Path file) throws IOException {
        return Files.write(
                file,
                values.stream()
                        .map(value -> new String(value, StandardCharsets.US_ASCII))
                        .toList());
    }
}
