package io.walnut.node.security;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;

/** Who a caller is, written as {@code role:name}. */
public record Principal(Role role, String name) {
    /** A caller without credentials. Its permissions are those of everybody. */
    public static final Principal ANYONE = new Principal(Role.CLIENT, "");

    static final String EXPECTED_NAME = "1 to 128 letters, digits and characters from *._@/:|+=-";
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9*._@/:|+=-]{1,128}");

    /** Clients have the permissions that the access file gives them, admins have all, and peers are the nodes. */
    public enum Role {
        CLIENT,
        ADMIN,
        PEER
    }

    static Optional<Principal> of(Role role, String name) {
        return NAME.matcher(name).matches() ? Optional.of(new Principal(role, name)) : Optional.empty();
    }

    /** Returns empty unless the text is a role and a valid name. */
    static Optional<Principal> parse(String text) {
        return Arrays.stream(Role.values())
                .filter(role -> text.startsWith(prefix(role)))
                .findFirst()
                .flatMap(role -> of(role, text.substring(prefix(role).length())));
    }

    boolean isNode(String id) {
        return role == Role.PEER && (name.equals(id) || name.equals("*"));
    }

    private static String prefix(Role role) {
        return role.name().toLowerCase(Locale.ROOT) + ":";
    }

    @Override
    public String toString() {
        return name.isEmpty() ? "anyone" : prefix(role) + name;
    }
}
