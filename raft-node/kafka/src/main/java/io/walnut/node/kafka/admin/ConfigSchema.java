package io.walnut.node.kafka.admin;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.jspecify.annotations.Nullable;

/** The settings of one kind of resource. Immutable. */
final class ConfigSchema {
    private final String kind;
    private final Map<String, Definition> keys = new TreeMap<>();

    /** A setting. If it is read-only, {@code defaultValue} comes from the node's configuration. */
    record Definition(
            String name,
            ConfigDef.Type type,
            String defaultValue,
            ConfigDef.@Nullable Validator validator,
            boolean readOnly) {}

    ConfigSchema(String kind, List<Definition> keys) {
        this.kind = kind;
        keys.forEach(key -> this.keys.put(key.name, key));
    }

    Collection<Definition> keys() {
        return keys.values();
    }

    /** Returns a setting that clients can change, or throws an {@link InvalidConfigurationException}. */
    Definition changeable(String name) {
        Definition key = keys.get(name);
        if (key == null) {
            throw new InvalidConfigurationException("a " + kind + " has no setting '" + name
                    + "'; `kafka-configs --describe --all` lists its settings");
        }
        if (key.readOnly) {
            throw new InvalidConfigurationException(
                    name + " is read-only; change the configuration of the nodes instead");
        }
        return key;
    }

    /** Returns a value in its canonical form, or throws an {@link InvalidConfigurationException}. */
    String normalize(String name, @Nullable String value) {
        Definition key = changeable(name);
        if (value == null) {
            throw new InvalidConfigurationException(
                    "the value of " + name + " is null; give it a value, or delete the setting");
        }
        try {
            Object parsed = ConfigDef.parseType(name, value, key.type);
            if (key.validator != null) {
                key.validator.ensureValid(name, parsed);
            }
            return ConfigDef.convertToString(parsed, key.type);
        } catch (ConfigException e) {
            throw new InvalidConfigurationException(e.getMessage(), e);
        }
    }

    /** Splits the value of a list. */
    static List<String> items(String list) {
        return Arrays.stream(list.split(",", -1))
                .map(String::strip)
                .filter(item -> !item.isEmpty())
                .toList();
    }
}
