// A Walnut client for Node.js. docs/develop/protocol.md describes the protocol and how to run this program.
const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');
const CRC32C = require('crc-32/crc32c');

const USAGE = `example.js HOST:PORT,... append LOG PRODUCER_ID   appends each line of standard input exactly once
example.js HOST:PORT,... tail LOG CURSOR          prints the records after the cursor until the log is sealed`;
const OPTIONS = { 'grpc.max_receive_message_length': 17 << 20, 'grpc.max_reconnect_backoff_ms': 1000 };
const NO_ANSWER = [grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED, grpc.status.CANCELLED];
const LINEARIZABLE = 'READ_CONSISTENCY_LINEARIZABLE';
const ATTEMPT_MS = 5_000;
const PATIENCE_MS = 60_000;

// 64-bit fields are strings, because a Number has only 53 bits.
const api = grpc.loadPackageDefinition(loader.loadSync('walnut/v1/log_service.proto', {
  includeDirs: [path.join(__dirname, '../../src/main/proto')], longs: String, enums: String, defaults: true,
})).walnut.v1;
const crc32c = (bytes) => CRC32C.buf(bytes) >>> 0;

function credentials() {
  const directory = process.env.WALNUT_CLIENT_TLS_DIR;
  if (!directory) return grpc.credentials.createInsecure();
  const files = ['ca.crt', 'tls.key', 'tls.crt'].map((name) => fs.readFileSync(path.join(directory, name)));
  return grpc.credentials.createSsl(...files);
}

class Cluster {
  constructor(endpoints) {
    this.endpoints = endpoints;
    this.turn = 0;
    this.address = endpoints[0];
    this.stubs = {};
  }

  stub() {
    return this.stubs[this.address] ??= new api.LogService(this.address, credentials(), OPTIONS);
  }

  // Chooses the node for the next attempt and waits, or throws if another attempt is pointless.
  async prepareRetry(error, since) {
    const trailer = error.metadata?.get('walnut-error-bin')[0];
    const detail = api.ErrorDetail.deserialize(trailer ?? Buffer.alloc(0));
    const repeat = trailer ? detail.retryable : NO_ANSWER.includes(error.code);
    if (!repeat || performance.now() - since > PATIENCE_MS) {
      throw trailer ? Object.assign(new Error(`${detail.code}: ${detail.message}`), { detail }) : error;
    }
    if (detail.code !== 'ERROR_CODE_OVERLOADED') {
      this.address = detail.leaderAddress || this.endpoints[++this.turn % this.endpoints.length];
    }
    await sleep(Math.max(detail.retryAfterMs, 100));
  }

  // Sends the same request until it is answered, so it must be safe to repeat.
  async call(method, request) {
    for (const since = performance.now(); ;) {
      try {
        return await new Promise((resolve, reject) => this.stub()[method](
          request, { deadline: Date.now() + ATTEMPT_MS }, (error, answer) => error ? reject(error) : resolve(answer)));
      } catch (error) {
        await this.prepareRetry(error, since);
      }
    }
  }

  // Yields the messages of a tail, and continues at another node if one fails or falls silent.
  async *follow(log, fromOffset) {
    for (let since = performance.now(); ;) {
      const stream = this.stub().Tail({
        log: log.name, logId: log.logId, fromOffset, consistency: LINEARIZABLE, heartbeatMs: 1000, acceptsGaps: true,
      });
      const watchdog = setTimeout(() => stream.cancel(), ATTEMPT_MS);
      try {
        for await (const message of stream) {
          watchdog.refresh();
          yield message;
          if (message.sealed && message.atEnd) return;
          fromOffset = message.nextOffset;
          since = performance.now();
        }
      } catch (error) {
        await this.prepareRetry(error, since);
      } finally {
        clearTimeout(watchdog);
        stream.cancel();
      }
    }
  }
}

async function append(cluster, log, producerId) {
  await cluster.call('CreateLog', { name: log, ifAbsent: true });
  const { epoch, appended } = await cluster.call('OpenProducer', { log, producerId });
  let lines = 0;
  for await (const line of readline.createInterface({ input: process.stdin, crlfDelay: Infinity })) {
    const sequence = lines++ - Number(appended);
    if (sequence < 0) continue; // An earlier run has appended this line.
    const records = api.RecordBatch.serialize({ records: [{ value: Buffer.from(line) }] });
    const batch = { records, count: 1, crc32c: crc32c(records) };
    const answer = await cluster.call('Append', { log, batch, producer: { producerId, epoch, sequence } });
    console.log(answer.firstOffset);
  }
}

async function tail(cluster, log, cursor) {
  const described = await cluster.call('DescribeLog', { name: log, consistency: LINEARIZABLE, withDetails: true });
  let committed = described.details.cursors.find((each) => each.name === cursor)?.offset;
  let position = committed ?? described.log.startOffset;
  for await (const { batches, logId, nextOffset } of cluster.follow(described.log, position)) {
    for (const { baseOffset, batch } of batches) {
      if (crc32c(batch.records) !== batch.crc32c) throw new Error(`the batch at offset ${baseOffset} is damaged`);
      api.RecordBatch.deserialize(batch.records).records.forEach((record, index) => {
        const offset = BigInt(baseOffset) + BigInt(index);
        if (offset >= BigInt(position)) console.log(`${offset} ${record.value}`);
      });
    }
    if (nextOffset === position) continue;
    try {
      await cluster.call('CommitCursor', { log, logId, cursor, expectedOffset: committed ?? 0, offset: nextOffset });
    } catch (error) {
      // An attempt whose answer was lost may have moved the cursor.
      if (error.detail?.cursorOffset !== nextOffset) throw error;
    }
    committed = position = nextOffset;
  }
}

function fail(message) {
  console.error(message);
  process.exit(1);
}

const [endpoints, command, ...operands] = process.argv.slice(2);
if (operands.length !== 2 || !['append', 'tail'].includes(command)) fail(USAGE);
({ append, tail })[command](new Cluster(endpoints.split(',')), ...operands).catch((error) => fail(error.message));
