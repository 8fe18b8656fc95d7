package io.walnut.node.config;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.core.JsonLocation;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import java.io.IOException;
import java.io.Reader;
import java.nio.charset.MalformedInputException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.yaml.snakeyaml.error.Mark;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.reader.UnicodeReader;

/**
 * Reads a YAML file into a flat map from paths like {@code wal.segment-size} or {@code cluster.peers[0].id} to values. Each value
 * comes with its line and column, so that later error messages can name them.
 */
public final class YamlFile {
    private static final char REPLACEMENT = '\uFFFD';

    private final Path file;
    private final Map<String, Found> values = new LinkedHashMap<>();

    private final boolean isConfiguration;

    private YamlFile(Path file, boolean isConfiguration) {
        this.isConfiguration = isConfiguration;
        this.file = file;
    }

    static Map<String, Found> read(Path file) throws ConfigException {
        return read(file, true);
    }

    /** Reads a file that may be a secret, named by mistake, and so is never quoted. Lists and values may be empty, and are then left out. */
    public static Map<String, Found> readAccessFile(Path file) throws ConfigException {
        return read(file, false);
    }

    private static Map<String, Found> read(Path file, boolean isConfiguration) throws ConfigException {
        String named = (isConfiguration ? "configuration file " : "access file ") + file;
        String option = isConfiguration ? "--config" : "access.file";
        YAMLFactory factory = YAMLFactory.builder()
                .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                .build();
        YamlFile yaml = new YamlFile(file, isConfiguration);
        try (JsonParser parser = factory.createParser(text(file))) {
            JsonToken first = parser.nextToken();
            if (first == JsonToken.START_OBJECT) {
                yaml.object(parser, "");
            } else if (first != null
                    && first != JsonToken.VALUE_NULL
                    && !parser.getText().isEmpty()) {
                throw yaml.at(
                        parser.currentTokenLocation(),
                        "expected a mapping (key: value), found "
                                + (first == JsonToken.START_ARRAY
                                        ? "a list"
                                        : isConfiguration ? "'" + parser.getText() + "'" : "text"));
            }
            if (first != null && parser.nextToken() != null) {
                throw yaml.at(
                        parser.currentTokenLocation(),
                        "a second document begins here, expected one; remove one of them and the '---' between them");
            }
        } catch (JacksonException e) {
            throw yaml.malformed(e);
        } catch (MalformedInputException e) {
            throw new ConfigException(named + lineThatIsNotUtf8(file)
                    + " is neither UTF-8 nor UTF-16 with a byte-order mark; save the file as UTF-8");
        } catch (NoSuchFileException e) {
            throw new ConfigException(named + " does not exist; name another with " + option);
        } catch (IOException e) {
            throw new ConfigException(
                    named + " cannot be read: " + e.getMessage() + "; name a readable file with " + option);
        }
        return yaml.values;
    }

    /**
     * Decodes the file according to its byte-order mark, or as UTF-8 if it has none. Editors on Windows save "Unicode" as UTF-16.
     */
    private static String text(Path file) throws IOException {
        try (Reader reader = new UnicodeReader(Files.newInputStream(file))) {
            return reader.readAllAsString();
        }
    }

    /**
     * Returns which line is not UTF-8. A single letter of an old code page, perhaps in a comment, would be hard to find
     * otherwise.
     */
    private static String lineThatIsNotUtf8(Path file) {
        try {
            int number = 0;
            for (String line : Files.readAllLines(file, StandardCharsets.ISO_8859_1)) {
                number++;
                byte[] bytes = line.getBytes(StandardCharsets.ISO_8859_1);
                if (new String(bytes, StandardCharsets.UTF_8).indexOf(REPLACEMENT) >= 0) {
                    return " line " + number;
                }
            }
        } catch (IOException e) {
            // The message then does not name the line.
        }
        return "";
    }

    private void object(JsonParser parser, String path) throws IOException, ConfigException {
        JsonLocation place = parser.currentTokenLocation();
        int before = values.size();
        while (parser.nextToken() != JsonToken.END_OBJECT) {
            String key = path.isEmpty() ? parser.currentName() : path + "." + parser.currentName();
            value(parser, parser.nextToken(), key);
        }
        requireSome(before, place, path);
    }

    private void list(JsonParser parser, String path) throws IOException, ConfigException {
        JsonLocation place = parser.currentTokenLocation();
        int before = values.size();
        int i = 0;
        for (JsonToken next = parser.nextToken(); next != JsonToken.END_ARRAY; next = parser.nextToken()) {
            value(parser, next, path + "[" + i++ + "]");
        }
        requireSome(before, place, path);
    }

    private void requireSome(int before, JsonLocation place, String path) throws ConfigException {
        if (values.size() == before && !path.isEmpty() && isConfiguration) {
            throw noValue(place, path);
        }
    }

    private ConfigException noValue(JsonLocation place, String path) {
        return at(place, path + " has no value; give one or leave the key out");
    }

    private void value(JsonParser parser, JsonToken token, String path) throws IOException, ConfigException {
        switch (token) {
            case START_OBJECT -> object(parser, path);
            case START_ARRAY -> list(parser, path);
            default -> {
                JsonLocation place = parser.currentTokenLocation();
                String text = parser.getText();
                if (token != JsonToken.VALUE_NULL && !text.isEmpty()) {
                    values.put(path, new Found(text, new Origin.File(file, place.getLineNr(), place.getColumnNr())));
                } else if (isConfiguration) {
                    throw noValue(place, path);
                }
            }
        }
    }

    /**
     * Names the place of an error. Jackson reports only where the malformed construct begins; the YAML scanner knows the exact
     * place.
     */
    private ConfigException malformed(JacksonException e) {
        if (e.getCause() instanceof MarkedYAMLException marked && marked.getProblemMark() != null) {
            Mark mark = marked.getProblemMark();
            return at(mark.getLine() + 1, mark.getColumn() + 1, "malformed YAML: " + marked.getProblem());
        }
        String message = e.getOriginalMessage().lines().findFirst().orElse("");
        return at(e.getLocation(), "malformed YAML: " + message);
    }

    private ConfigException at(JsonLocation place, String message) {
        return at(place.getLineNr(), place.getColumnNr(), message);
    }

    private ConfigException at(int line, int column, String message) {
        return new ConfigException(file + " line " + line + " column " + column + ": " + message);
    }
}
