"""Charges each order once, in a share group. Each poll acknowledges the previous records.

The bug: its idempotency key is new for each delivery.
"""

import uuid

from common import CLUSTER, FIXED, post, retry, stopping
from confluent_kafka import ShareConsumer

consumer = ShareConsumer({**CLUSTER, "group.id": "example"})
consumer.subscribe(["orders"])
while not stopping.is_set():
    for message in consumer.poll(1):
        if not message.error():
            order = message.key().decode()
            retry(post, order, b"{}", order if FIXED else str(uuid.uuid4()))
consumer.close()
