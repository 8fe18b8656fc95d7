"""Runs a CopyJob with confluent-kafka. Arguments: SERVERS GROUP SOURCE TARGET COUNT [TRANSACTIONAL_ID]"""
import sys

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

servers, group, source, target, count, *transactional_id = sys.argv[1:]
settings = {"bootstrap.servers": servers}
admin = AdminClient(settings)
admin.create_topics([NewTopic(target, 3)])[target].result()
consumer = Consumer({**settings, "group.id": group, "enable.auto.commit": not transactional_id})
consumer.subscribe([source])
messages = [consumer.poll() for _ in range(int(count))]


def check(error, _message=None):
    if error:
        raise KafkaException(error)


def send(producer):
    for each in messages:
        check(each.error())
        producer.produce(
            target, each.value(), each.key(), each.partition(), check, timestamp=each.timestamp()[1], headers=each.headers())
    producer.flush()


if transactional_id:
    transactional = Producer({**settings, "transactional.id": transactional_id[0]})
    transactional.init_transactions()
    for end in transactional.abort_transaction, transactional.commit_transaction:
        transactional.begin_transaction()
        send(transactional)
        transactional.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
        end()
else:
    send(Producer(settings))
consumer.close()
