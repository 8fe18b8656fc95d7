package io.walnut.chaos.workload.kafka;

import com.google.common.net.HostAndPort;
import io.walnut.chaos.cluster.Cluster;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.workload.RecordRuns;
import io.walnut.chaos.workload.Recorder;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.utils.Utils;

/** Reads a whole partition from one node after the run. It sends its own Fetch requests, because a consumer cannot be tied to a node. */
final class FinalFetcher {
    private static final short VERSION = 12;
    private static final int PIECE_BYTES = 1 << 20;
    private static final int SOCKET_TIMEOUT_MS = 10_000;

    private final Cluster.Node node;
    private final TopicPartition partition;
    private final Recorder recorder;

    FinalFetcher(Cluster.Node node, TopicPartition partition, Recorder recorder) {
        this.node = node;
        this.partition = partition;
        this.recorder = recorder;
    }

    /**
     * Reads from offset 0 to {@code end}.
     *
     * @throws IOException if the node serves nothing new for as long as the timeout
     */
    void read(long end, Duration timeout) throws IOException, InterruptedException {
        long from = 0;
        long lastProgress = recorder.now();
        while (from < end) {
            try {
                from = readPiece(from, end);
                lastProgress = recorder.now();
            } catch (IOException e) {
                if (recorder.now() - lastProgress > timeout.toNanos()) {
                    throw new IOException(
                            "cannot fetch " + partition + " from " + node.id() + " at offset " + from + " of " + end
                                    + ": " + e,
                            e);
                }
                Thread.sleep(KafkaClientSettings.PAUSE);
            }
        }
    }

    private long readPiece(long from, long end) throws IOException {
        PartitionCall call = new PartitionCall(recorder, 0, partition, recorder.now());
        FetchResponseData.PartitionData answer = fetch(from);
        RecordRuns runs = new RecordRuns();
        long to = from;
        for (RecordBatch batch : FetchResponse.recordsOrFail(answer).batches()) {
            batch.ensureValid();
            for (var record : batch) {
                if (!batch.isControlBatch() && record.offset() >= from) {
                    runs.add(
                            record.offset(),
                            KafkaPayload.idOf(
                                    partition,
                                    record.timestamp(),
                                    Utils.toNullableArray(record.key()),
                                    Utils.toNullableArray(record.value()),
                                    record.headers()));
                }
            }
            to = batch.nextOffset();
        }
        if (to <= from) {
            throw new IOException("no records, error " + Errors.forCode(answer.errorCode()) + ", stable offset "
                    + answer.lastStableOffset());
        }
        recorder.add(new Read(
                call.endRead(from, to, runs),
                Mode.FINAL,
                node.id() + "/kafka",
                from,
                runs.list(),
                answer.logStartOffset(),
                end));
        return to;
    }

    private FetchResponseData.PartitionData fetch(long from) throws IOException {
        var wanted = new FetchRequestData.FetchPartition()
                .setPartition(partition.partition())
                .setFetchOffset(from)
                .setPartitionMaxBytes(PIECE_BYTES);
        FetchRequestData data = new FetchRequestData()
                .setIsolationLevel(IsolationLevel.READ_COMMITTED.id())
                .setTopics(List.of(new FetchRequestData.FetchTopic()
                        .setTopic(partition.topic())
                        .setPartitions(List.of(wanted))));
        RequestHeader header = new RequestHeader(ApiKeys.FETCH, VERSION, "final-read", 0);
        byte[] answer = exchange(Utils.toArray(new FetchRequest(data, VERSION).serializeWithHeader(header)));
        FetchResponse response = (FetchResponse) AbstractResponse.parseResponse(ByteBuffer.wrap(answer), header);
        if (response.error() != Errors.NONE) {
            throw new IOException("error " + response.error());
        }
        return response.data().responses().getFirst().partitions().getFirst();
    }

    private byte[] exchange(byte[] request) throws IOException {
        HostAndPort address = HostAndPort.fromString(node.kafkaEndpoint());
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(address.getHost(), address.getPort()), SOCKET_TIMEOUT_MS);
            socket.setSoTimeout(SOCKET_TIMEOUT_MS);
            socket.getOutputStream()
                    .write(ByteBuffer.allocate(Integer.BYTES + request.length)
                            .putInt(request.length)
                            .put(request)
                            .array());
            DataInputStream in = new DataInputStream(socket.getInputStream());
            return in.readNBytes(in.readInt());
        }
    }
}
