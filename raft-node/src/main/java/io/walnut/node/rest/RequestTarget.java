package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;

import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.web.RequestText;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The decoded path and query of a URL. Each character stands for one byte, because a key need not be text.
 */
record RequestTarget(String path, Map<String, String> parameters) {
    private static final Pattern AUTHORITY = Pattern.compile("^https?://[^/?]*");

    static RequestTarget parse(String target) throws ProblemException {
        String[] parts = AUTHORITY.matcher(target).replaceFirst("").split("\\?", 2);
        Map<String, String> parameters = new HashMap<>();
        for (RequestText.QueryPair pair : RequestText.pairs(parts.length == 2 ? parts[1].replace('+', ' ') : "")) {
            if (parameters.put(decode(pair.name()), decode(pair.value())) != null) {
                throw invalid(RequestText.repeated(pair.name()));
            }
        }
        return new RequestTarget(decode(parts[0]), Map.copyOf(parameters));
    }

    private static String decode(String text) throws ProblemException {
        StringBuilder decoded = new StringBuilder(text.length());
        int at = 0;
        while (at < text.length()) {
            if (text.charAt(at) != '%') {
                decoded.append(text.charAt(at++));
            } else if (at + 2 < text.length()
                    && HexFormat.isHexDigit(text.charAt(at + 1))
                    && HexFormat.isHexDigit(text.charAt(at + 2))) {
                decoded.append((char) HexFormat.fromHexDigits(text, at + 1, at + 3));
                at += 3;
            } else {
                throw invalid("the URL has a '%' without two hexadecimal digits after it; write a percent sign as %25");
            }
        }
        return decoded.toString();
    }
}
