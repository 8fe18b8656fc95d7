package io.walnut.chaos.differential;

import com.google.common.collect.BiMap;
import com.google.common.collect.Sets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/** A value that differs between the two systems. A value that one of them lacks is the empty text. */
record Mismatch(String path, String kafka, String walnut, String request) {

    /**
     * If errors differ, the other values follow from that, and are left out.
     *
     * @param ids pairs the ids of Kafka with those of Walnut that have first appeared in the same place
     */
    static List<Mismatch> between(Observation kafka, Observation walnut, BiMap<String, String> ids) {
        List<Mismatch> all = new ArrayList<>();
        for (String path : new TreeSet<>(Sets.union(kafka.values.keySet(), walnut.values.keySet()))) {
            var mismatch = new Mismatch(
                    path,
                    kafka.values.getOrDefault(path, ""),
                    walnut.values.getOrDefault(path, ""),
                    kafka.requests.stream()
                            .filter(request -> path.startsWith(request.split(":", 2)[0] + ":"))
                            .findFirst()
                            .orElse(""));
            if (mismatch.is(Observation.ID + ".*", Observation.ID + ".*") && !ids.containsValue(mismatch.walnut)) {
                ids.putIfAbsent(mismatch.kafka, mismatch.walnut);
            }
            if (!ids.getOrDefault(mismatch.kafka, mismatch.kafka).equals(mismatch.walnut)) {
                all.add(mismatch);
            }
        }
        List<Mismatch> errors = all.stream()
                .filter(each -> each.isError() && !Set.of("", "NONE").containsAll(List.of(each.kafka, each.walnut)))
                .toList();
        return errors.isEmpty() ? all : errors;
    }

    boolean isError() {
        return path.toLowerCase(Locale.ROOT).endsWith("errorcode");
    }

    /** Returns whether the path has a match of a regular expression. */
    boolean at(String regex) {
        return Pattern.compile(regex).matcher(path).find();
    }

    boolean is(String kafkaRegex, String walnutRegex) {
        return kafka.matches(kafkaRegex) && walnut.matches(walnutRegex);
    }

    boolean asks(String regex) {
        return Pattern.compile(regex).matcher(request).find();
    }

    @Override
    public String toString() {
        return path + " is '" + kafka + "' in Kafka, and '" + walnut + "' in Walnut";
    }
}
