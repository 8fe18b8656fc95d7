package io.walnut.node.http;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The static files of the console, which are resources next to this class. They contain nothing about the cluster. */
final class ConsoleFiles {
    private static final Pattern PATH = Pattern.compile("/(console/[a-z]{1,32}\\.(css|js|svg))?(?:\\?.*)?");
    private static final Map<String, String> TYPES =
            Map.of("css", "text/css; charset=utf-8", "js", "text/javascript; charset=utf-8", "svg", "image/svg+xml");

    record File(String type, ByteBuffer content) {}

    private ConsoleFiles() {}

    static Optional<File> find(String target) throws IOException {
        Matcher path = PATH.matcher(target);
        if (!path.matches()) {
            return Optional.empty();
        }
        boolean isPage = path.group(1) == null;
        try (InputStream in = ConsoleFiles.class.getResourceAsStream(isPage ? "console/index.html" : path.group(1))) {
            String type = TYPES.getOrDefault(isPage ? "" : path.group(2), "text/html; charset=utf-8");
            return in == null ? Optional.empty() : Optional.of(new File(type, ByteBuffer.wrap(in.readAllBytes())));
        }
    }
}
