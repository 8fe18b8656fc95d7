package io.walnut.client;

import java.util.ArrayList;
import java.util.List;

/** All records of a key, the oldest first, as {@link KeyHistory#all} has found them. Not thread-safe. */
public final class VersionedHistory extends ArrayList<TopicRecord> {
    private static final long serialVersionUID = 1L;

    private final String version;

    VersionedHistory(List<TopicRecord> records, String version) {
        super(records);
        this.version = version;
    }

    /** See {@link VersionedValue#version}. A history without records has one too. */
    public String version() {
        return version;
    }
}
