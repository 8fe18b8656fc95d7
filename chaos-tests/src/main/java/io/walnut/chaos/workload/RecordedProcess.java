package io.walnut.chaos.workload;

import io.walnut.chaos.history.Call;
import io.walnut.chaos.history.Operation;

/** A process of the history: makes one call at a time to one log, and records how it ended. */
record RecordedProcess(int process, String log, Recorder recorder) {
    static RecordedProcess of(Recorder recorder, String log) {
        return new RecordedProcess(recorder.newProcess(), log, recorder);
    }

    long now() {
        return recorder.now();
    }

    Call ok(long invoked) {
        return Call.ok(process, log, invoked, now());
    }

    /** Returns a call that threw this error. */
    Call failed(long invoked, Throwable error) {
        return new Call(process, log, invoked, now(), OutcomeMapping.of(error), OutcomeMapping.text(error));
    }

    void add(Operation operation) {
        recorder.add(operation);
    }
}
