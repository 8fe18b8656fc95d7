package io.walnut.node.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.client.LogAppend;
import io.walnut.client.LogReader;
import io.walnut.client.ReadOptions;
import io.walnut.client.Record;
import io.walnut.client.WalnutException;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Requests of the Java client that exceed the node's limit for a gRPC message. */
class OversizedRequestsTest extends WithNode {
    private static void assertRefused(String limit, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(limit)
                .isInstanceOfSatisfying(
                        WalnutException.RecordTooLarge.class,
                        refusal -> assertThat(refusal.mayHaveBeenApplied()).isFalse());
    }

    @Test
    void theyAreRefusedAsNotAppliedAndTheClientGoesOn() {
        walnut.createLog("a");
        walnut.createLog("b");
        Record half = Record.of(new byte[10 << 20]);

        assertRefused(
                "limits.entry-size", () -> walnut.appendAll(List.of(LogAppend.to("a", half), LogAppend.to("b", half))));
        assertRefused("message size limit", () -> {
            try (LogReader reader = walnut.read("a", ReadOptions.from(0).key(new byte[40 << 20]))) {
                reader.next();
            }
        });

        assertThat(walnut.append("a", record("small")).firstOffset()).isZero();
    }
}
