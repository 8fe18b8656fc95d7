package io.walnut.spring;

import io.walnut.units.TimeSpan;
import java.time.Duration;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.env.Environment;

/** Resolves the attributes of an annotation. */
record Attributes(Environment environment) {
    String text(String attribute) {
        return environment.resolveRequiredPlaceholders(attribute);
    }

    int number(String name, String attribute) {
        try {
            return Integer.parseInt(text(attribute).strip());
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(name + " is '" + text(attribute) + "'; expected a whole number", e);
        }
    }

    /** Accepts Spring's forms, and those of Walnut's options and configuration. They agree where both apply. */
    Duration time(String attribute) {
        try {
            return DurationStyle.detectAndParse(text(attribute).strip());
        } catch (IllegalArgumentException e) {
            return TimeSpan.parse(text(attribute));
        }
    }
}
