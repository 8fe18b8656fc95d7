package io.walnut.client;

import java.time.Instant;

/**
 * The exclusive permission to move a cursor until a time, obtained from {@link Walnut#leaseCursor}.
 *
 * @param owner who has it
 * @param epoch number of the lease. A later lease of the same cursor has a higher one
 * @param expires when it ends, by the clock of the leader. The owner can go on after that until another one takes the lease
 * @param offset where the cursor was when the lease was taken or extended
 */
public record CursorLease(String log, String cursor, String owner, long epoch, Instant expires, long offset) {}
