"""Charges each order. A failed one moves to a retry topic, and then to a dead-letter topic.

The bug: it ignores the error of a dead letter's send.
"""

from contextlib import closing

from common import CLUSTER, FIXED, mark_done, post, publish, retry, stopping, subscribe
from confluent_kafka import Producer

producer = Producer(CLUSTER)
with closing(subscribe(["orders", "orders-retry"], {"enable.auto.offset.store": False})) as consumer:
    while not stopping.is_set():
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        if not post(message.key().decode()):
            if message.topic() == "orders":
                retry(publish, producer, "orders-retry", message.key())
            elif FIXED:
                retry(publish, producer, "orders-dead", message.key())
            else:
                publish(producer, "orders-dead", message.key())
        mark_done(consumer, message)
