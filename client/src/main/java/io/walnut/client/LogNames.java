package io.walnut.client;

/** Checks the names of logs. Nodes check them too, but a check in the client saves the round trip. */
final class LogNames {
    private static final int MAX_LENGTH = 255;
    private static final int MAX_SHOWN = 40;

    private LogNames() {}

    /**
     * Returns the name.
     *
     * @throws WalnutException.InvalidRequest if it is not allowed
     */
    static String check(String name) {
        return check("log", name);
    }

    /** Returns the name of a cursor. Throws as {@link #check(String)}. */
    static String checkCursor(String name) {
        return check("cursor", name);
    }

    private static String check(String of, String name) {
        if (name.isEmpty()) {
            throw ClientErrors.invalid("the " + of + " name is empty; expected 1 to " + MAX_LENGTH + " characters");
        }
        if (name.length() > MAX_LENGTH) {
            throw ClientErrors.invalid("the " + of + " name has " + name.length() + " characters; the limit is "
                    + MAX_LENGTH + "; it begins with '" + name.substring(0, MAX_SHOWN) + "'");
        }
        for (int i = 0; i < name.length(); i++) {
            if (!isAllowed(name.charAt(i))) {
                throw ClientErrors.invalid(
                        "'" + name + "' is not a valid " + of + " name: '" + Character.toString(name.codePointAt(i))
                                + "' is not allowed; use a-z, A-Z, 0-9, '.', '_', '-', and '/' between parts");
            }
        }
        for (String part : name.split("/", -1)) {
            if (part.isEmpty() || part.equals(".") || part.equals("..")) {
                throw ClientErrors.invalid("'" + name + "' is not a valid " + of + " name: a part between '/' is '"
                        + part + "', and must not be empty, '.' or '..'");
            }
        }
        return name;
    }

    private static boolean isAllowed(char c) {
        return (c >= 'a' && c <= 'z')
                || (c >= 'A' && c <= 'Z')
                || (c >= '0' && c <= '9')
                || c == '.'
                || c == '_'
                || c == '-'
                || c == '/';
    }

    /** Returns the name before the last slash, or an empty one. For a partition, that is its topic. */
    static String parent(String log) {
        return log.substring(0, Math.max(0, log.lastIndexOf('/')));
    }
}
