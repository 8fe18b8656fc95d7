package io.walnut.client;

import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/** A client together with the name of one of its logs. */
record NamedLog(Walnut walnut, String name) implements Log {
    @Override
    public LogInfo createIfAbsent(LogSettings settings) {
        return walnut.createLogIfAbsent(name, settings);
    }

    @Override
    public Appended append(AppendCondition condition, Record... records) {
        return walnut.append(name, condition, records);
    }

    @Override
    public CompletableFuture<Appended> appendAsync(AppendCondition condition, Record... records) {
        return walnut.appendAsync(name, condition, records);
    }

    @Override
    public Appender appender(AppenderOptions options) {
        return walnut.appender(name, options);
    }

    @Override
    public Appender resume(String producer) {
        return walnut.resume(name, producer);
    }

    @Override
    public LogReader read(ReadOptions options) {
        return walnut.read(name, options);
    }

    @Override
    public LogReader tail(ReadOptions options) {
        return walnut.tail(name, options);
    }

    @Override
    public long offsetAt(Instant time) {
        return walnut.offsetAt(name, time);
    }

    @Override
    public OptionalLong cursor(String cursor) {
        return walnut.cursor(name, cursor);
    }

    @Override
    public void commitCursor(String cursor, long offset) {
        walnut.commitCursor(name, cursor, offset);
    }

    @Override
    public LogInfo describe() {
        return walnut.describe(name);
    }

    @Override
    public LogDetails alter(LogSettings settings) {
        return walnut.alter(name, settings);
    }

    @Override
    public LogInfo fence(long writerEpoch) {
        return walnut.fence(name, writerEpoch);
    }

    @Override
    public LogInfo trim(long beforeOffset) {
        return walnut.trim(name, beforeOffset);
    }

    @Override
    public LogInfo seal() {
        return walnut.seal(name);
    }

    @Override
    public Optional<StoredRecord> get(byte[] key) {
        return walnut.get(name, key);
    }
}
