package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.append.CursorUpdate;
import io.walnut.node.service.batch.NewBatch;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.OffsetSpec;
import io.walnut.node.service.queue.JobOperations;
import io.walnut.node.service.queue.JobReceipt;
import io.walnut.node.service.queue.QueueOperations;
import io.walnut.node.service.read.ReadFilter;
import io.walnut.node.service.read.ReadSpec;
import io.walnut.protocol.v1.Header;
import io.walnut.protocol.v1.Record;
import io.walnut.protocol.v1.RecordBatch;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ReadCheck;
import io.walnut.simulation.model.WrittenRecord;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.KeyChecks;
import io.walnut.wal.logs.command.Settlement;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.random.RandomGenerator;
import java.util.zip.CRC32C;

/** Requests that break a documented limit or are malformed. Each must get its error, and append nothing. */
public final class BadRequests implements Activity {
    private static final String LOG = "a";

    private final Scene scene;
    private final SimulatedClient client;
    private final List<BadRequest> all = new ArrayList<>();

    private interface Sender {
        Object send(NodeService service, CallContext call) throws Exception;
    }

    private record BadRequest(String what, Code code, Sender sender) {}

    public BadRequests(Scene scene) {
        this.scene = scene;
        this.client = new SimulatedClient(scene, "The careless client");
        addLogs();
        addAppends();
        addRecords();
        addCursors();
        addQueues();
    }

    @Override
    public List<Event> events() {
        return List.of(client.event(1, random -> send(Scene.pick(random, all))));
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        client.start(random, _ -> {
            for (BadRequest request : scene.model.find(LOG).isPresent() ? all : List.<BadRequest>of()) {
                send(request);
            }
        });
    }

    private void invalid(String what, Sender sender) {
        all.add(new BadRequest(what, Code.INVALID_ARGUMENT, sender));
    }

    private void addLogs() {
        invalid("an empty name", (service, call) -> service.logs().create(call, "", Map.of(), false));
        invalid("a long name", (service, call) -> service.logs().create(call, "n".repeat(256), Map.of(), false));
        invalid(
                "an unknown compression",
                (service, call) -> service.logs().create(call, "bad", Map.of(Setting.COMPRESSION, 9L), false));
        invalid(
                "a negative limit",
                (service, call) -> service.alters().alter(call, LOG, Command.ANY_LOG, Map.of(Setting.MAX_BYTES, -1L)));
        invalid("the writer epoch 0", (service, call) -> service.fences().fence(call, LOG, Command.ANY_LOG, 0));
        invalid("a negative offset", (service, call) -> service.trims().trim(call, LOG, Command.ANY_LOG, -2));
        invalid("a filter with 17 headers", (service, call) -> {
            var filter = new ReadFilter(
                    null, null, Collections.nCopies(17, new ReadFilter.RequiredHeader("h", ByteBuffer.allocate(0))));
            var spec = new ReadSpec(
                    LOG,
                    Command.ANY_LOG,
                    scene.model.find(LOG).map(log -> log.end).orElse(0L),
                    Consistency.LINEARIZABLE,
                    null,
                    filter,
                    true);
            service.reads().read(call, spec, 1, 0, new Scan(new ReadCheck(scene.model), 0, 1));
            return null;
        });
        invalid(
                "an empty transactional id",
                (service, call) -> service.transactions().init(call, "", 1000, null));
        invalid(
                "a transaction without a timeout",
                (service, call) -> service.transactions().init(call, "bad", 0, null));
    }

    private void addAppends() {
        invalid("a wrong count", (service, call) -> append(service, call, raw(fresh().records(), 2)));
        invalid("no records", (service, call) -> append(service, call, raw(ByteBuffer.allocate(0), 0)));
        invalid(
                "a malformed batch",
                (service, call) -> append(service, call, raw(ByteBuffer.wrap(new byte[] {10, 9, 1}), 1)));
        invalid(
                "a negative sequence",
                (service, call) -> append(service, call, fresh(new NewBatch.Stamp(7, 1, -1, OptionalLong.empty()))));
        invalid(
                "the producer id 0",
                (service, call) -> append(service, call, fresh(new NewBatch.Stamp(0, 1, 0, OptionalLong.empty()))));
        invalid("a long idempotency key", (service, call) -> append(service, call, keyed("k".repeat(256))));
        invalid(
                "an idempotency key in a stream",
                (service, call) -> service.appends()
                        .openSequence(call, () -> {}, () -> false)
                        .append(keyed("k"))
                        .get());
        invalid("an empty atomic append", (service, call) -> service.appends().appendAll(call, List.of(), List.of()));
        invalid(
                "an atomic append with a stamp in one batch",
                (service, call) -> service.appends()
                        .appendAll(
                                call,
                                List.of(fresh(new NewBatch.Stamp(7, 1, 0, OptionalLong.empty())), forOtherLog()),
                                List.of()));
        invalid(
                "an atomic append with a key in one batch",
                (service, call) -> service.appends().appendAll(call, List.of(keyed("k"), forOtherLog()), List.of()));
        invalid(
                "a producer without an id",
                (service, call) -> service.producers().open(call, LOG, Command.ANY_LOG, 0, 0, false));
        invalid(
                "a negative epoch",
                (service, call) -> service.producers().open(call, LOG, Command.ANY_LOG, 7, -1, false));
        invalid(
                "a stamp without an id",
                (service, call) ->
                        service.producers().resolve(call, LOG, new NewBatch.Stamp(0, 1, 0, OptionalLong.empty())));
        invalid(
                "the last epoch",
                (service, call) ->
                        service.producers().resolve(call, LOG, new NewBatch.Stamp(7, -1, 0, OptionalLong.empty())));
        all.add(new BadRequest("a wrong checksum", Code.CHECKSUM_MISMATCH, (service, call) -> {
            NewBatch good = fresh();
            return append(
                    service,
                    call,
                    new NewBatch(
                            LOG,
                            good.records(),
                            1,
                            good.crc32c() + 1,
                            null,
                            OptionalLong.empty(),
                            good.writerEpoch(),
                            ""));
        }));
        all.add(new BadRequest(
                "4,097 moves",
                Code.RECORD_TOO_LARGE,
                (service, call) ->
                        service.appends().appendAll(call, List.of(), Collections.nCopies(4097, move("c", 0, 0)))));
    }

    private void addRecords() {
        var large = ByteString.copyFrom(new byte[1 << 20]);
        var name = Header.newBuilder().setName("h");
        UnknownFieldSet unknown = UnknownFieldSet.newBuilder()
                .addField(
                        99,
                        UnknownFieldSet.Field.newBuilder()
                                .addLengthDelimited(large)
                                .build())
                .build();
        refused(
                "a delete without a key",
                Code.INVALID_ARGUMENT,
                1,
                Record.newBuilder().setDelete(true));
        refused(
                "a delete with a value",
                Code.INVALID_ARGUMENT,
                1,
                Record.newBuilder().setDelete(true).setKey(ByteString.EMPTY).setValue(ByteString.copyFromUtf8("v")));
        refused(
                "a negative time to live",
                Code.INVALID_ARGUMENT,
                1,
                Record.newBuilder().setTimeToLiveMs(-1));
        refused(
                "1,025 headers",
                Code.RECORD_TOO_LARGE,
                1,
                Record.newBuilder().addAllHeaders(Collections.nCopies(1025, name.build())));
        refused(
                "a large key and value",
                Code.RECORD_TOO_LARGE,
                1,
                Record.newBuilder().setKey(ByteString.copyFromUtf8("k")).setValue(large));
        refused(
                "a large header",
                Code.RECORD_TOO_LARGE,
                1,
                Record.newBuilder().addHeaders(name.clone().setValue(large)));
        refused(
                "a large unknown field",
                Code.RECORD_TOO_LARGE,
                1,
                Record.newBuilder().setUnknownFields(unknown));
        refused("a large batch", Code.RECORD_TOO_LARGE, 5, Record.newBuilder().setValue(large.substring(100)));
        Map<String, byte[]> malformed = new TreeMap<>(Map.of(
                "a value that is a number", new byte[] {10, 2, 16, 1},
                "a time that is a string", new byte[] {10, 2, 34, 0},
                "a header name that is not UTF-8", new byte[] {10, 5, 26, 3, 10, 1, -1},
                "the end of a group that has not begun", new byte[] {10, 1, 124}));
        malformed.forEach((what, bytes) ->
                invalid(what, (service, call) -> append(service, call, raw(ByteBuffer.wrap(bytes), 1))));
    }

    private void refused(String what, Code code, int count, Record.Builder record) {
        all.add(new BadRequest(what, code, (service, call) -> {
            RecordBatch batch = RecordBatch.newBuilder()
                    .addAllRecords(Collections.nCopies(count, record.build()))
                    .build();
            return append(service, call, raw(ByteBuffer.wrap(batch.toByteArray()), count));
        }));
    }

    private void addCursors() {
        invalid(
                "a cursor without a name",
                (service, call) -> service.cursors().commit(call, Command.ANY_LOG, move("", 0, 0)));
        invalid(
                "a negative cursor",
                (service, call) -> service.cursors().commit(call, Command.ANY_LOG, move("c", -2, 0)));
        invalid(
                "a negative lease epoch",
                (service, call) -> service.cursors().commit(call, Command.ANY_LOG, move("c", 0, -1)));
        invalid(
                "a lease without an owner",
                (service, call) -> service.cursors().lease(call, LOG, Command.ANY_LOG, "c", "", 1000, 0));
        invalid(
                "a negative lease",
                (service, call) -> service.cursors().lease(call, LOG, Command.ANY_LOG, "c", "me", -1, 0));
    }

    private void addQueues() {
        var none = OptionalLong.empty();
        invalid(
                "a queue without attempts",
                (service, call) -> service.queues()
                        .configure(
                                call,
                                LOG,
                                "bad",
                                new QueueOperations.Changes(none, OptionalLong.of(0), none, none, Optional.of("")),
                                OffsetSpec.START));
        invalid(
                "a queue with the name of a Kafka group",
                (service, call) -> service.queues()
                        .configure(call, LOG, "kafka/g", QueueOperations.Changes.NONE, OffsetSpec.START));
        all.add(new BadRequest(
                "a queue that starts beyond the end",
                Code.OFFSET_BEYOND_END,
                (service, call) -> service.queues()
                        .configure(call, LOG, "bad", QueueOperations.Changes.NONE, new OffsetSpec.Exact(1L << 40))));
        invalid("an extension of no time", (service, call) -> {
            var receipt = new JobReceipt(
                    service.logs().find(call, LOG, Consistency.LINEARIZABLE).id(), 0, 1);
            var answer = new JobOperations.Answer(receipt.toString(), Settlement.Outcome.EXTEND, 0, "");
            return service.jobs().settle(call, LOG, "bad", List.of(answer), List.of());
        });
        invalid(
                "a take of no jobs",
                (service, call) -> service.jobs().take(call, LOG, "bad", new JobOperations.Demand(0, 1, 1, 0)));
        invalid(
                "a take of 1,001 jobs",
                (service, call) -> service.jobs().take(call, LOG, "bad", new JobOperations.Demand(1001, 1, 1, 0)));
        invalid(
                "a lock of no time",
                (service, call) -> service.jobs().take(call, LOG, "bad", new JobOperations.Demand(1, 1, 0, 0)));
        invalid(
                "a wait of an hour",
                (service, call) -> service.jobs()
                        .take(
                                call,
                                LOG,
                                "bad",
                                new JobOperations.Demand(1, 1, 1, 0),
                                Duration.ofHours(1),
                                () -> false));
        invalid("no receipts", (service, call) -> service.jobs().settle(call, LOG, "bad", List.of(), List.of()));
        invalid(
                "a malformed receipt",
                (service, call) -> service.jobs()
                        .settle(
                                call,
                                LOG,
                                "bad",
                                List.of(new JobOperations.Answer("?", Settlement.Outcome.ACK, 0, "")),
                                List.of()));
        all.add(new BadRequest(
                "a missing queue",
                Code.QUEUE_NOT_FOUND,
                (service, call) -> service.jobs().take(call, LOG, "bad", new JobOperations.Demand(1, 1, 1, 0))));
    }

    private void send(BadRequest request) throws Exception {
        boolean hasQuota = ClientQuotas.applyIn(scene)
                || scene.model.find(LOG).filter(ModelLog::hasQuota).isPresent();
        if (request.code == Code.RECORD_TOO_LARGE && hasQuota) {
            return; // it would use up the quota for minutes
        }
        client.say("sends " + request.what);
        Reasons reasons = scene.reasons()
                .log(LOG)
                .may(Code.OFFSET_BEYOND_END, () -> scene.model.named(LOG).count() > 1)
                .may(Code.OVERLOADED, LOG, log -> log.hasQuota());
        client.call(reasons, (node, call) -> {
            try {
                Object answer = request.sender.send(node.service(), call);
                check(node.hasCrashed(), "what must be refused is refused", () -> request.what + " gets " + answer);
            } catch (ServiceException | ExecutionException e) {
                if (ServiceException.from(e).code() != request.code) {
                    throw e;
                }
            }
            return null;
        });
    }

    private static Object append(NodeService service, CallContext call, NewBatch batch) throws Exception {
        return service.appends().append(call, batch).get();
    }

    private static CursorUpdate move(String cursor, long offset, long leaseEpoch) {
        return new CursorUpdate(LOG, cursor, offset, OptionalLong.empty(), leaseEpoch);
    }

    private NewBatch fresh() {
        return fresh(null);
    }

    private NewBatch fresh(NewBatch.Stamp stamp) {
        return client.batch(LOG, refusedRecord(), stamp, OptionalLong.empty());
    }

    private NewBatch keyed(String idempotencyKey) {
        return fresh().withKeys(new NewBatch.Keys(idempotencyKey, null, KeyChecks.ABSENT));
    }

    private NewBatch forOtherLog() {
        return client.batch("b", refusedRecord(), null, OptionalLong.empty());
    }

    private List<WrittenRecord> refusedRecord() {
        List<WrittenRecord> records = List.of(new WrittenRecord("k", scene.newValue()));
        scene.model.promises.refused(records);
        return records;
    }

    private NewBatch raw(ByteBuffer bytes, int count) {
        var crc = new CRC32C();
        crc.update(bytes.duplicate());
        return new NewBatch(
                LOG, bytes, count, (int) crc.getValue(), null, OptionalLong.empty(), fresh().writerEpoch(), "");
    }
}
