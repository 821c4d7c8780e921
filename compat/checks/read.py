"""Reads topics with a Python client or kcat. See read.sh for the arguments."""

import asyncio
import subprocess
import sys

client, bootstrap, fetch_bytes = sys.argv[1], sys.argv[2], int(sys.argv[3])
ranges = [each.split(":") for each in sys.argv[4:]]
first = {topic: int(offset) for topic, offset, _ in ranges}
last = {topic: int(offset) for topic, _, offset in ranges}
options = {"bootstrap_servers": bootstrap.split(","), "auto_offset_reset": "earliest"}
librdkafka = {"bootstrap.servers": bootstrap}
if client != "kafka-python-2.0":
    options["isolation_level"] = "read_committed"
if fetch_bytes:
    options["max_partition_fetch_bytes"] = librdkafka["max.partition.fetch.bytes"] = fetch_bytes


def show(topic, offset, value):
    print(topic, offset, (value or b"").hex(), flush=True)
    if offset == last.get(topic):
        del last[topic]


def assign(consumer, partition):
    consumer.assign([partition(topic, 0) for topic in first])
    for topic, offset in first.items():
        if offset >= 0:
            consumer.seek(partition(topic, 0), offset)


def read_with_kcat():
    command = ["kcat", "-Cqe", "-p0", "-f%o %s\n", "-Xfetch.wait.max.ms=20", *(f"-X{k}={v}" for k, v in librdkafka.items())]
    for topic, offset in first.items():
        for line in subprocess.check_output([*command, "-t", topic, "-o", "beginning" if offset < 0 else str(offset)]).splitlines():
            at, value = line.split(b" ")
            show(topic, int(at), value)


def read_with_confluent():
    from confluent_kafka import Consumer, KafkaException, TopicPartition

    consumer = Consumer(librdkafka | {"group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, offset) for topic, offset in first.items()])
    while last:
        record = consumer.poll()
        if record.error():
            raise KafkaException(record.error())
        show(record.topic(), record.offset(), record.value())
    consumer.close()


def read_with_kafka_python():
    from kafka import KafkaConsumer, TopicPartition

    consumer = KafkaConsumer(**options)
    assign(consumer, TopicPartition)
    while last:
        record = next(consumer)
        show(record.topic, record.offset, record.value)
    consumer.close()


async def read_with_aiokafka():
    from aiokafka import AIOKafkaConsumer, TopicPartition

    async with AIOKafkaConsumer(**options) as consumer:
        assign(consumer, TopicPartition)
        while last:
            record = await consumer.getone()
            show(record.topic, record.offset, record.value)


{
    "kcat": read_with_kcat,
    "confluent-kafka-python": read_with_confluent,
    "kafka-python": read_with_kafka_python,
    "kafka-python-2.0": read_with_kafka_python,
    "aiokafka": lambda: asyncio.run(read_with_aiokafka()),
}[client]()
