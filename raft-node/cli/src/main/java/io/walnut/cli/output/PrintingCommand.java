package io.walnut.cli.output;

/** A command that only prints. It may be ended at any moment, because it leaves nothing half done. */
public interface PrintingCommand {}
