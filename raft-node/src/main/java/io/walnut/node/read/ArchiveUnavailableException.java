package io.walnut.node.read;

import com.google.common.base.Throwables;
import io.walnut.node.objects.CorruptObjectException;
import io.walnut.node.objects.MissingObjectException;
import io.walnut.node.pack.DamagedPackException;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Thrown if archived records cannot be read at the moment. This says nothing about whether they still exist. */
public final class ArchiveUnavailableException extends IOException {
    private static final long serialVersionUID = 1L;

    ArchiveUnavailableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** Returns whether the store has answered, but lacks a pack or has returned wrong bytes. */
    public static boolean isDamage(Throwable failure) {
        return Throwables.getCausalChain(failure).stream()
                .anyMatch(cause -> cause instanceof DamagedPackException
                        || cause instanceof MissingObjectException
                        || cause instanceof CorruptObjectException);
    }
}
