"""The librdkafka client of the row first-record_rf1; see main.go."""
import sys
import time

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

for line in sys.stdin:
    began = time.monotonic()
    address, start_ms = line.split()
    config = {"bootstrap.servers": address}
    admin = AdminClient(config)
    admin.create_topics([NewTopic("first", 1, 1)])["first"].result()
    producer = Producer(config)
    producer.produce("first", b"x")
    producer.flush(60)
    consumer = Consumer({**config, "group.id": "first", "auto.offset.reset": "earliest"})
    consumer.subscribe(["first"])
    record = consumer.poll(60)
    elapsed = time.monotonic() - began
    if record is None or record.error():
        sys.exit(f"no record from {address}: {record and record.error()}")
    consumer.close()
    del admin, producer, consumer
    print(f"{float(start_ms) + elapsed * 1000:.1f}", flush=True)
