package io.walnut.node.security;

import io.walnut.text.Printable;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Says why a caller is refused. The message goes to the caller and into the audit log, and has no secret. */
public final class AccessRefusedException extends Exception {
    private static final long serialVersionUID = 1L;
    private static final int MOST_QUOTED_CHARS = 255;

    /** Null if the caller has not proved who it is. */
    private final transient @Nullable Principal who;

    private final boolean temporary;

    public AccessRefusedException(String reason) {
        this(null, reason);
    }

    AccessRefusedException(@Nullable Principal who, String reason) {
        this(who, reason, false);
    }

    private AccessRefusedException(@Nullable Principal who, String reason, boolean temporary) {
        super(reason, null, false, false);
        this.who = who;
        this.temporary = temporary;
    }

    static AccessRefusedException temporary(String reason) {
        return new AccessRefusedException(null, reason, true);
    }

    /** Returns whether the node cannot check the credentials yet, so that the caller should try again with the same ones. */
    public boolean isTemporary() {
        return temporary;
    }

    /** Returns the caller, if it is known and only lacks a permission. */
    public Optional<Principal> who() {
        return Optional.ofNullable(who);
    }

    /** Returns a caller's text for a message. */
    static String quoted(@Nullable Object value) {
        String text = String.valueOf(value);
        return "'"
                + Printable.of(text.length() > MOST_QUOTED_CHARS ? text.substring(0, MOST_QUOTED_CHARS) + "..." : text)
                + "'";
    }
}
