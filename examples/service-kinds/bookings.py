"""Stores each order in PostgreSQL, with a marker by which it recognizes an order that it has processed.

With the argument "repeat", it checks the marker only before the first attempt. If the response to
COMMIT is lost, the next attempt stores the order again. With "marker", the row and the marker have
separate transactions. With FIXED=1, each attempt claims the marker and stores the row in one.
"""

import os
import sys

import psycopg

from common import FIXED, mark_done, retry, stopping, subscribe

connection = None


def transact(work, order):
    """Returns whether the transaction is known to have been committed."""
    global connection
    try:
        if connection is None or connection.closed:
            connection = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, connect_timeout=5)
        with connection.transaction():
            work(order)
        return True
    except psycopg.OperationalError as error:
        print(f"cannot book {order}: {error}", file=sys.stderr)
        return False


def claim(order):
    return connection.execute("INSERT INTO processed VALUES (%s) ON CONFLICT DO NOTHING", [order]).rowcount == 1


def store(order):
    connection.execute("INSERT INTO entries VALUES (%s)", [order])


def is_processed(order):
    return connection.execute("SELECT FROM processed WHERE id = %s", [order]).rowcount == 1


def book(order):
    if FIXED:
        retry(transact, lambda order: claim(order) and store(order), order)
    elif sys.argv[1] == "repeat":
        found = []
        retry(transact, lambda order: found.append(is_processed(order)), order)
        if not found[-1]:
            retry(transact, lambda order: (claim(order), store(order)), order)
    else:
        retry(lambda: transact(lambda order: is_processed(order) or store(order), order) and transact(claim, order))


consumer = subscribe(["orders"], {"enable.auto.offset.store": False})
try:
    while not stopping.is_set():
        message = consumer.poll(0.1)
        if message is not None and not message.error():
            book(message.key().decode())
            mark_done(consumer, message)
finally:
    consumer.close()
