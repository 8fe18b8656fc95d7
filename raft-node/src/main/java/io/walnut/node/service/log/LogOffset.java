package io.walnut.node.service.log;

import io.walnut.wal.logs.LogInfo;

/** An offset in a log. */
public record LogOffset(LogInfo log, long offset) {}
