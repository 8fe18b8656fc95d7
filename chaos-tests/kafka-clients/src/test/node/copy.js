// Runs a CopyJob with kafkajs. Arguments: SERVERS GROUP SOURCE TARGET COUNT [TRANSACTIONAL_ID]
const { Kafka } = require('kafkajs');

const [servers, groupId, source, target, count, transactionalId] = process.argv.slice(2);

async function main() {
  const kafka = new Kafka({ brokers: servers.split(',') });
  const admin = kafka.admin();
  const producer = kafka.producer(transactionalId ? { transactionalId, idempotent: true, maxInFlightRequests: 1 } : {});
  const consumer = kafka.consumer({ groupId });
  const clients = [admin, producer, consumer];
  await Promise.all(clients.map((client) => client.connect()));
  await admin.createTopics({ topics: [{ topic: target, numPartitions: 3 }] });

  const messages = [];
  const positions = new Map();
  await consumer.subscribe({ topics: [source] });
  await new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, (event) => reject(event.payload.error));
    const eachMessage = async ({ partition, message: { key, value, headers, timestamp, offset } }) => {
      positions.set(partition, { partition, offset: String(Number(offset) + 1) });
      if (messages.push({ partition, key, value, headers, timestamp }) === Number(count)) resolve();
    };
    consumer.run({ eachMessage, autoCommit: !transactionalId }).catch(reject);
  });

  if (transactionalId) {
    for (const end of ['abort', 'commit']) {
      const transaction = await producer.transaction();
      await transaction.send({ topic: target, messages });
      await transaction.sendOffsets({ consumerGroupId: groupId, topics: [{ topic: source, partitions: [...positions.values()] }] });
      await transaction[end]();
    }
  } else {
    await producer.send({ topic: target, messages });
  }
  await Promise.all(clients.map((client) => client.disconnect()));
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
