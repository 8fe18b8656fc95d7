"""Copies a topic until it is killed. Arguments: SERVERS CA_FILE USER PASSWORD GROUP SOURCE TARGET [TRANSACTIONAL_ID]"""
import asyncio
import itertools
import logging
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener
from aiokafka.helpers import create_ssl_context

servers, ca_file, user, password, group, source, target, *transactional_id = sys.argv[1:]
settings = {
    "bootstrap_servers": servers,
    "security_protocol": "SASL_SSL",
    "ssl_context": create_ssl_context(cafile=ca_file),
    "sasl_mechanism": "SCRAM-SHA-512",
    "sasl_plain_username": user,
    "sasl_plain_password": password,
}


async def send(producer, records):
    await asyncio.gather(*[
        await producer.send(target, each.value, each.key, each.partition, each.timestamp, list(each.headers)) for each in records])


async def copy_idempotently():
    """Skips the records that the group delivers again, so that only the producer could cause a duplicate."""
    copied = {}
    async with AIOKafkaProducer(**settings, enable_idempotence=True) as producer, \
            AIOKafkaConsumer(source, **settings, group_id=group, auto_offset_reset="earliest") as consumer:
        while True:
            batches = await consumer.getmany(timeout_ms=1000)
            records = [each for batch in batches.values() for each in batch if each.offset > copied.get(each.partition, -1)]
            await send(producer, records)
            copied.update((each.partition, each.offset) for each in records)


class TransactionGuard(ConsumerRebalanceListener):
    """Delays a rebalance until the current transaction has committed its offsets."""

    def __init__(self):
        self.lock = asyncio.Lock()

    async def on_partitions_revoked(self, revoked):
        async with self.lock:
            pass

    async def on_partitions_assigned(self, assigned):
        pass


async def copy_in_transactions():
    """Aborts every fifth batch once before it commits that batch."""
    guard = TransactionGuard()
    async with AIOKafkaProducer(**settings, transactional_id=transactional_id[0]) as producer, \
            AIOKafkaConsumer(**settings, group_id=group, auto_offset_reset="earliest", enable_auto_commit=False,
                             isolation_level="read_committed") as consumer:
        consumer.subscribe([source], listener=guard)
        for number in itertools.count():
            batches = await consumer.getmany(timeout_ms=1000)
            if not batches:
                continue
            offsets = {partition: batch[-1].offset + 1 for partition, batch in batches.items()}
            async with guard.lock:
                for end in [producer.abort_transaction] * (number % 5 == 0) + [producer.commit_transaction]:
                    await producer.begin_transaction()
                    await send(producer, itertools.chain(*batches.values()))
                    await producer.send_offsets_to_transaction(offsets, group)
                    await end()


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(name)s %(message)s")
asyncio.run(copy_in_transactions() if transactional_id else copy_idempotently())
