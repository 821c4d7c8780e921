"""Scores orders for fraud, in batches, and writes one result per order.

The bug: the consumer commits automatically, so an order counts as done as soon as it is polled,
although it still waits in the batch. With FIXED=1, offsets are committed after the batch is written.
"""

import json
import os
import signal
import sys
import time
import zlib

from confluent_kafka import Consumer, KafkaException, Producer

FIXED = os.environ.get("FIXED") == "1"
BATCH_SECONDS = 2


def score(orders):
    """Stands in for a model that is cheaper to call once per batch."""
    return [zlib.crc32(order.value() or b"") % 100 for order in orders]


def write_scores(producer, orders):
    errors = []
    for order, risk in zip(orders, score(orders)):
        producer.produce("scores", key=order.key(), value=json.dumps({"risk": risk}),
                         on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    if any(errors):
        sys.exit(f"cannot write scores: {next(filter(None, errors))}")


def main():
    common = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "reconnect.backoff.max.ms": 500}
    producer = Producer({**common, "enable.idempotence": True})
    consumer = Consumer({
        **common,
        "group.id": "scoring",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": not FIXED,
        "auto.commit.interval.ms": 200,
        # Short timeouts keep the run short: it waits for them in real time.
        "session.timeout.ms": 3000,
        "heartbeat.interval.ms": 500,
        "max.poll.interval.ms": 6000,
    })
    batch = []

    def flush(*_):
        if not batch:
            return
        write_scores(producer, batch)
        batch.clear()
        if FIXED:
            try:
                consumer.commit(asynchronous=False)
            except KafkaException as error:  # the orders will be scored again
                print(f"cannot commit: {error}", file=sys.stderr)

    stopping = []
    signal.signal(signal.SIGTERM, lambda *_: stopping.append(True))
    consumer.subscribe(["orders"], on_revoke=flush)
    due = time.monotonic() + BATCH_SECONDS
    while not stopping:
        message = consumer.poll(0.1)
        if message is not None and message.error():
            print(f"cannot consume: {message.error()}", file=sys.stderr)
        elif message is not None:
            batch.append(message)
        if time.monotonic() >= due:
            flush()
            due = time.monotonic() + BATCH_SECONDS
    flush()
    consumer.close()


if __name__ == "__main__":
    main()
