package io.walnut.cli.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.cli.output.Output;
import io.walnut.node.support.BuildVersion;
import io.walnut.text.Secrets;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;

/** The contents of a support bundle: a directory for each source, and a list of what is missing. */
final class Bundle {
    static final int MOST_SOURCE_BYTES = 4 << 20;
    private static final int MOST_FILES_OF_SOURCE = 32;
    private static final byte[] CUT = "\n[cut]\n".getBytes(UTF_8);

    private final Map<String, byte[]> files = new TreeMap<>();
    private final List<Map<String, @Nullable Object>> parts = new ArrayList<>();

    /**
     * Adds the files of one source, as far as they fit. Names may come from a node, and cannot leave the directory.
     *
     * @param error why files are missing; null if none is
     */
    void add(String part, String directory, Map<String, String> texts, @Nullable String error) {
        int left = MOST_SOURCE_BYTES;
        for (String name :
                texts.keySet().stream().sorted().limit(MOST_FILES_OF_SOURCE).toList()) {
            byte[] text = Secrets.hide(texts.getOrDefault(name, "")).getBytes(UTF_8);
            int kept = Math.min(text.length, left);
            left -= kept;
            files.put(plain(directory) + "/" + plain(name), kept == text.length ? text : cut(text, kept));
        }
        Map<String, @Nullable Object> row = new LinkedHashMap<>();
        row.put("part", part);
        row.put("bytes", MOST_SOURCE_BYTES - left);
        row.put("error", error == null ? null : Secrets.hide(error));
        parts.add(row);
    }

    private static byte[] cut(byte[] text, int kept) {
        return ByteBuffer.allocate(kept + CUT.length)
                .put(text, 0, kept)
                .put(CUT)
                .array();
    }

    private static String plain(String name) {
        String plain = name.replaceAll("[^A-Za-z0-9._-]|^\\.|^$", "_");
        return plain.substring(0, Math.min(plain.length(), 100));
    }

    List<Map<String, @Nullable Object>> parts() {
        return parts;
    }

    byte[] zip(Instant created) throws IOException {
        Map<String, Object> manifest = new LinkedHashMap<>();
        manifest.put("created", created.toString());
        manifest.put("version", BuildVersion.version());
        manifest.put("parts", parts);
        files.put("manifest.json", (Output.json(manifest) + "\n").getBytes(UTF_8));
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        try (ZipOutputStream zip = new ZipOutputStream(archive)) {
            for (Map.Entry<String, byte[]> file : files.entrySet()) {
                zip.putNextEntry(new ZipEntry("walnut-support/" + file.getKey()));
                zip.write(file.getValue());
            }
        }
        return archive.toByteArray();
    }
}
