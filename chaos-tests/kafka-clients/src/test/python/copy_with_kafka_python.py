"""Runs a CopyJob with kafka-python. Arguments: SERVERS GROUP SOURCE TARGET COUNT"""
import sys
from itertools import islice

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer
from kafka.admin import NewTopic

servers, group, source, target, count = sys.argv[1:]
KafkaAdminClient(bootstrap_servers=servers).create_topics([NewTopic(target, 3, 3)])
producer = KafkaProducer(bootstrap_servers=servers)
consumer = KafkaConsumer(source, bootstrap_servers=servers, group_id=group)
sent = [producer.send(target, each.value, each.key, each.headers, each.partition, each.timestamp)
        for each in islice(consumer, int(count))]
for future in sent:
    future.get()
consumer.close()
producer.close()
