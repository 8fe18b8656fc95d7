package io.walnut.node.service.state;

import io.walnut.wal.logs.LogInfo;

/** A log, and whether this request created it. */
public record CreatedLog(LogInfo log, boolean created) {}
