"""A Walnut client in Python. docs/develop/protocol.md describes the protocol and how to run this program.

example.py HOST:PORT,... append LOG PRODUCER_ID   appends each line of standard input exactly once
example.py HOST:PORT,... tail LOG CURSOR          prints the records after the cursor until the log is sealed
"""
import itertools
import os
import pathlib
import sys
import threading
import time

import grpc
from crc32c import crc32c
from walnut.v1 import log_service_pb2 as api
from walnut.v1 import record_pb2 as records

SERVICE = "/walnut.v1.LogService/"
OPTIONS = [("grpc.max_receive_message_length", 17 << 20), ("grpc.max_reconnect_backoff_ms", 1000)]
NO_ANSWER = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED)
LINEARIZABLE = api.READ_CONSISTENCY_LINEARIZABLE
ATTEMPT_SECONDS, PATIENCE_SECONDS = 5, 60


def connect(address):
    directory = os.environ.get("WALNUT_CLIENT_TLS_DIR")
    if not directory:
        return grpc.insecure_channel(address, OPTIONS)
    files = [pathlib.Path(directory, name).read_bytes() for name in ("ca.crt", "tls.key", "tls.crt")]
    return grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), OPTIONS)


class Refused(Exception):
    def __init__(self, detail):
        super().__init__(f"{api.ErrorCode.Name(detail.code)}: {detail.message}")
        self.detail = detail


class Cluster:
    def __init__(self, endpoints):
        self.endpoints = itertools.cycle(endpoints)
        self.address = next(self.endpoints)
        self.channels = {}

    def channel(self):
        if self.address not in self.channels:
            self.channels[self.address] = connect(self.address)
        return self.channels[self.address]

    def prepare_retry(self, error, since):
        """Chooses the node for the next attempt and waits, or raises if another attempt is pointless."""
        trailer = dict(error.trailing_metadata() or ()).get("walnut-error-bin", b"")
        detail = api.ErrorDetail.FromString(trailer)
        repeat = detail.retryable if trailer else error.code() in NO_ANSWER
        if not repeat or time.monotonic() - since > PATIENCE_SECONDS:
            raise Refused(detail) if trailer else error
        if detail.code != api.ERROR_CODE_OVERLOADED:
            self.address = detail.leader_address or next(self.endpoints)
        time.sleep(max(detail.retry_after_ms, 100) / 1000)

    def call(self, method, **fields):
        """Sends the same request until it is answered, so it must be safe to repeat."""
        request = getattr(api, method + "Request")(**fields).SerializeToString()
        since = time.monotonic()
        while True:
            try:
                answer = self.channel().unary_unary(SERVICE + method)(request, timeout=ATTEMPT_SECONDS)
                return getattr(api, method + "Response").FromString(answer)
            except grpc.RpcError as error:
                self.prepare_retry(error, since)

    def follow(self, log, offset):
        """Yields the messages of a tail, and continues at another node if one fails or falls silent."""
        since = time.monotonic()
        while True:
            request = api.TailRequest(log=log.name, log_id=log.log_id, from_offset=offset,
                                      consistency=LINEARIZABLE, heartbeat_ms=1000, accepts_gaps=True)
            stream = self.channel().unary_stream(SERVICE + "Tail")(request.SerializeToString())
            try:
                while True:
                    watchdog = threading.Timer(ATTEMPT_SECONDS, stream.cancel)
                    watchdog.start()
                    try:
                        message = api.ReadResponse.FromString(next(stream))
                    finally:
                        watchdog.cancel()
                    yield message
                    if message.sealed and message.at_end:
                        return
                    offset, since = message.next_offset, time.monotonic()
            except grpc.RpcError as error:
                self.prepare_retry(error, since)


def append(cluster, log, producer):
    cluster.call("CreateLog", name=log, if_absent=True)
    opened = cluster.call("OpenProducer", log=log, producer_id=int(producer))
    # Earlier runs have appended the first lines.
    for sequence, line in enumerate(itertools.islice(sys.stdin.buffer, opened.appended, None)):
        data = records.RecordBatch(records=[records.Record(value=line.rstrip(b"\r\n"))]).SerializeToString()
        batch = records.EncodedBatch(records=data, count=1, crc32c=crc32c(data))
        stamp = api.ProducerStamp(producer_id=int(producer), epoch=opened.epoch, sequence=sequence)
        print(cluster.call("Append", log=log, batch=batch, producer=stamp).first_offset, flush=True)


def tail(cluster, log, cursor):
    described = cluster.call("DescribeLog", name=log, consistency=LINEARIZABLE, with_details=True)
    committed = next((each.offset for each in described.details.cursors if each.name == cursor), None)
    position = described.log.start_offset if committed is None else committed
    for message in cluster.follow(described.log, position):
        for stored in message.batches:
            if crc32c(stored.batch.records) != stored.batch.crc32c:
                raise ValueError(f"the batch at offset {stored.base_offset} is damaged")
            batch = records.RecordBatch.FromString(stored.batch.records)
            for offset, record in enumerate(batch.records, stored.base_offset):
                if offset >= position:
                    print(offset, record.value.decode(errors="replace"), flush=True)
        if message.next_offset > position:
            try:
                cluster.call("CommitCursor", log=log, log_id=message.log_id, cursor=cursor,
                             expected_offset=committed or 0, offset=message.next_offset)
            except Refused as error:
                # An attempt whose answer was lost may have moved the cursor.
                if error.detail.cursor_offset != message.next_offset:
                    raise
            committed = position = message.next_offset


if __name__ == "__main__":
    commands = {"append": append, "tail": tail}
    if len(sys.argv) != 5 or sys.argv[2] not in commands:
        sys.exit(__doc__)
    try:
        commands[sys.argv[2]](Cluster(sys.argv[1].split(",")), *sys.argv[3:])
    except (Refused, grpc.RpcError, ValueError) as failure:
        sys.exit(str(failure))
