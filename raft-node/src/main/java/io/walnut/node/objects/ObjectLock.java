package io.walnut.node.objects;

import java.time.Instant;

/**
 * A retention period of S3 Object Lock, during which the current version of an object cannot be destroyed.
 *
 * @param compliance whether the lock binds all users. Otherwise, users with the permission to bypass governance can remove it
 */
public record ObjectLock(Instant until, boolean compliance) {}
