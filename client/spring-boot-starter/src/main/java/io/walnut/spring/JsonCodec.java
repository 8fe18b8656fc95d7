package io.walnut.spring;

import java.lang.reflect.Type;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.Month;
import java.util.Date;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.json.JsonMapper;

/** Converts values with a mapper of Jackson. */
record JsonCodec(JsonMapper mapper) implements WalnutCodec {
    private static final Logger LOG = LoggerFactory.getLogger(JsonCodec.class);

    /** The values of the property {@code walnut.json.mapper}. */
    enum Choice {
        /** The application's, with the settings of its web layer. */
        APPLICATION,
        /** One with Jackson's defaults and the modules on the class path. */
        OWN
    }

    /** A mapper writes the name of a constant, its text or its number. */
    enum Constant {
        NAME;

        @Override
        public String toString() {
            return "text";
        }
    }

    /** Has what the common settings of a mapper write in another way. */
    record Sample(
            String someName,
            DayOfWeek day,
            Constant constant,
            Instant time,
            Date oldTime,
            LocalDate date,
            Duration duration,
            long count,
            Month month,
            List<String> empty,
            Bean bean) {}

    /** Shows which members a mapper sees. */
    static final class Bean {
        public final int field = 1;

        public int getProperty() {
            return 2;
        }
    }

    /** Without a choice, takes the application's mapper, and warns if its settings change how values are stored. */
    static JsonCodec of(@Nullable Choice choice, Supplier<JsonMapper> application) {
        JsonMapper own = JsonMapper.builder().findAndAddModules().build();
        JsonMapper chosen = choice == Choice.OWN ? own : application.get();
        if (choice == null && writeDifferently(own, chosen)) {
            LOG.warn(
                    "The application's JSON settings also decide how Walnut stores values: {} instead of {}. Records that were"
                            + " stored with other settings may be misread. Set walnut.json.mapper=own to keep the stored form apart"
                            + " from these settings, or walnut.json.mapper=application if the records have this form",
                    sample(chosen),
                    sample(own));
        }
        return new JsonCodec(chosen);
    }

    static boolean writeDifferently(JsonMapper one, JsonMapper other) {
        return !sample(one).equals(sample(other));
    }

    /** Returns a tree, because the order of the fields and the spaces do not matter. */
    private static Object sample(JsonMapper mapper) {
        try {
            return JsonMapper.shared()
                    .readTree(mapper.writeValueAsBytes(new Sample(
                            "a",
                            DayOfWeek.MONDAY,
                            Constant.NAME,
                            Instant.EPOCH,
                            Date.from(Instant.EPOCH),
                            LocalDate.EPOCH,
                            Duration.ofSeconds(1),
                            1,
                            Month.MARCH,
                            List.of(),
                            new Bean())));
        } catch (RuntimeException e) {
            return e.toString();
        }
    }

    @Override
    public byte[] encode(Object value) {
        return mapper.writeValueAsBytes(value);
    }

    @Override
    public @Nullable Object decode(byte[] bytes, Type type) {
        return mapper.readValue(bytes, mapper.constructType(type));
    }
}
