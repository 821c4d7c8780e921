"""Books each order in a PostgreSQL table.

The bug: offsets are committed once a minute, so the orders since the last commit are booked again
after a kill. With FIXED=1, booking an order for the second time changes nothing.
"""

import os
import signal
import sys

import psycopg
from confluent_kafka import Consumer, KafkaException

if os.environ.get("FIXED") == "1":
    BOOK = "INSERT INTO entries (id, order_id) VALUES (md5(%(order)s)::uuid, %(order)s) ON CONFLICT DO NOTHING"
else:
    BOOK = "INSERT INTO entries (id, order_id) VALUES (gen_random_uuid(), %(order)s)"


class Ledger:
    def __init__(self):
        self.connection = None

    def book(self, order):
        """Returns whether the order is known to be booked."""
        try:
            if self.connection is None or self.connection.closed:
                self.connection = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True)
            self.connection.execute(BOOK, {"order": order})
            return True
        except psycopg.OperationalError as error:
            print(f"cannot book {order}: {error}", file=sys.stderr)
            return False


def main():
    stopping = []
    signal.signal(signal.SIGTERM, lambda *_: stopping.append(True))
    ledger = Ledger()
    consumer = Consumer({
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
        "reconnect.backoff.max.ms": 500,
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,
        "auto.commit.interval.ms": 60000,
        # Short timeouts keep the run short: it waits for them in real time.
        "session.timeout.ms": 3000,
        "heartbeat.interval.ms": 500,
        "max.poll.interval.ms": 6000,
    })
    consumer.subscribe(["orders"])
    while not stopping:
        message = consumer.poll(0.1)
        if message is None:
            continue
        if message.error():
            print(f"cannot consume: {message.error()}", file=sys.stderr)
            continue
        if not any(ledger.book(message.key().decode()) for _ in range(5)):
            sys.exit("the database is unavailable")
        try:
            consumer.store_offsets(message)
        except KafkaException as error:  # the partition has a new owner, which gets the order again
            print(f"cannot store the offset: {error}", file=sys.stderr)
    consumer.close()


if __name__ == "__main__":
    main()
