package io.walnut.client;

import java.util.List;

/** Keeps the signature that {@link KeyHistory#all} had in release 0.5.0, for the programs that were compiled against it. */
interface ListedHistory {
    List<TopicRecord> all();
}
