package io.walnut.wal;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Shared by tests: options for a small log that works in the caller's thread, and its records as text. */
public final class Logs {
    public static final int SEGMENT_BYTES = 32 << 10;

    private Logs() {}

    public static WalOptions inline() {
        int[] salt = {1};
        return threads().withBackgroundWork(BackgroundWork.INLINE).withSalts(() -> salt[0] = salt[0] * 31 + 7);
    }

    public static WalOptions threads() {
        return WalOptions.defaults().withSizes(SEGMENT_BYTES, 12 << 10, 64 << 10);
    }

    public static Batch batch(String... payloads) {
        Batch batch = new Batch();
        for (String payload : payloads) {
            batch.add(7, ByteBuffer.wrap(payload.getBytes(StandardCharsets.UTF_8)));
        }
        return batch;
    }

    public static String text(WalRecord record) {
        return StandardCharsets.UTF_8.decode(record.payload()).toString();
    }

    public static List<String> contents(Wal wal) throws WalException {
        List<String> contents = new ArrayList<>();
        try (Cursor cursor = wal.cursor(wal.startLsn())) {
            while (cursor.next()) {
                contents.add(text(cursor.record()));
            }
        }
        return contents;
    }
}
