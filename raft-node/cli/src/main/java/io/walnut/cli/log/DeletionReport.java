package io.walnut.cli.log;

import io.walnut.client.DeletedLog;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.wal.logs.StateVersion;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * What {@code walnut log rm} says about undoing its deletion.
 *
 * @param id that of the log or of partition 0, if it is known
 * @param recoverable null if that is not known
 */
record DeletionReport(
        String name,
        OptionalLong id,
        @Nullable Boolean recoverable,
        @Nullable Instant keptUntil) {
    /** Returns the id of the log or topic that is about to be deleted. Empty if there is none, or the caller may not describe it. */
    static OptionalLong idOf(Walnut walnut, String name, boolean partitions) {
        for (String log : partitions ? List.of(name + "/0") : List.of(name, name + "/0")) {
            try {
                return OptionalLong.of(walnut.describe(log).id());
            } catch (WalnutException.PermissionDenied e) {
                break;
            } catch (WalnutException.LogNotFound | WalnutException.InvalidRequest e) {
                // The deletion reports a wrong name.
            }
        }
        return OptionalLong.empty();
    }

    /** Does not fail, because the deletion has succeeded. */
    static DeletionReport after(Walnut walnut, String name, OptionalLong id) {
        var unknown = new DeletionReport(name, id, null, null);
        try {
            return id.isEmpty() || lacksList(walnut)
                    ? unknown
                    : walnut.listDeleted(name).stream()
                            .filter(log -> log.id() == id.getAsLong()
                                    && log.keptUntil().isAfter(log.deleted()))
                            .map(DeletedLog::keptUntil)
                            .map(until -> new DeletionReport(name, id, true, until))
                            .findAny()
                            .orElse(new DeletionReport(name, id, false, null));
        } catch (WalnutException e) {
            return unknown;
        }
    }

    /** A node before release 0.5.0 cannot list deleted logs, and the client would try the other nodes until its deadline. */
    private static boolean lacksList(Walnut walnut) {
        try {
            return walnut.status().stateVersion() < StateVersion.SOFT_DELETES;
        } catch (WalnutException.PermissionDenied e) {
            return false;
        }
    }

    Map<String, @Nullable Object> fields() {
        Map<String, @Nullable Object> fields = new LinkedHashMap<>();
        fields.put("removed", name);
        fields.put("id", id.isPresent() ? id.getAsLong() : null);
        fields.put("recoverable", recoverable);
        fields.put("kept_until", keptUntil == null ? null : keptUntil.toString());
        return fields;
    }

    String advice() {
        if (recoverable == null) {
            return "cannot find out whether this deletion can be undone; see 'walnut log ls --deleted', which needs the permission 'describe' and nodes of 0.5.0 or later";
        }
        return recoverable
                ? "'walnut log undelete " + name + " --id " + id.getAsLong() + "' undoes this until " + keptUntil
                        + ", unless a disk or a heap runs short earlier"
                : "this deletion cannot be undone; only 'walnut backup restore-log' can bring '" + name + "' back";
    }
}
