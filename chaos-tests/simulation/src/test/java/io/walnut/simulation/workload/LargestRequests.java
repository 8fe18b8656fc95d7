package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.common.base.Strings;
import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.protocol.v1.Header;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.command.KeyChecks;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/** Requests that are exactly at a documented limit, which a calm cluster must accept. {@link BadRequests} has those beyond the limits. */
public final class LargestRequests implements Activity {
    private static final String LOG = "n".repeat(255);
    private static final int RECORD_BYTES = 1 << 20;

    private final Scene scene;
    private final SimulatedClient client;

    public LargestRequests(Scene scene) {
        this.scene = scene;
        this.client = new SimulatedClient(scene, "The client at the limits");
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        if (!ClientQuotas.applyIn(scene) && random.nextInt(3) == 0) {
            client.start(random, _ -> {
                LogInfo log = client.call((node, call) -> node.service().logs().create(call, LOG, Map.of(), false))
                        .log();
                appendRecords();
                useNames(log);
                client.call((node, call) -> {
                    node.service().deletes().delete(call, LOG, log.id(), false);
                    return null;
                });
            });
        }
    }

    private void appendRecords() throws Exception {
        append(
                "1,024 headers",
                record(0)
                        .addAllHeaders(Collections.nCopies(
                                1024, Header.newBuilder().setName("h").build())));
        append("the largest value", record(RECORD_BYTES));
        append("the largest key and value", record(RECORD_BYTES - 1).setKey(ByteString.copyFromUtf8("k")));
        UnknownFieldSet unknown = UnknownFieldSet.newBuilder()
                .addField(99, UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                .build();
        append("an unknown field", record(RECORD_BYTES - 8).setUnknownFields(unknown));
    }

    private Record.Builder record(int valueBytes) {
        return Record.newBuilder().setValue(ByteString.copyFromUtf8(Strings.padEnd(scene.newValue(), valueBytes, ' ')));
    }

    private void append(String what, Record.Builder record) throws Exception {
        client.say("appends a record with " + what);
        byte[] bytes = RecordBatch.newBuilder().addRecords(record).build().toByteArray();
        int crc32c = Hashing.crc32c().hashBytes(bytes).asInt();
        client.append(1, new NewBatch(LOG, ByteBuffer.wrap(bytes), 1, crc32c, null, OptionalLong.empty(), 0, ""));
    }

    private void useNames(LogInfo log) throws Exception {
        client.say("uses the longest idempotency key and cursor name, and takes the most jobs");
        String name = "x".repeat(255);
        List<WrittenRecord> records = List.of(new WrittenRecord(null, scene.newValue()));
        client.append(
                4,
                client.batch(LOG, records, null, OptionalLong.empty())
                        .withKeys(new NewBatch.Keys(name, null, KeyChecks.ABSENT)));
        var none = OptionalLong.empty();
        var settings = new QueueOperations.Changes(none, none, none, none, Optional.of(""));
        client.call(
                (node, call) -> node.service().queues().configure(call, log.name(), name, settings, OffsetSpec.START));
        var demand = new JobOperations.Demand(1_000, JobOperations.MAX_BYTES, 1, 0);
        boolean served = client.call((node, call) ->
                        node.service().jobs().take(call, LOG, name, demand, Duration.ofMinutes(1), () -> false))
                .isPresent();
        check(served, "a take gets the jobs that are ready", () -> "of the largest records");
    }
}
