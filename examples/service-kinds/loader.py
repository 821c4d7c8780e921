"""Uploads the orders of each minute in one request.

The bug: automatic commits cover the orders that are still in memory.
"""

import time
from contextlib import closing

from common import FIXED, mark_done, post, retry, stopping, subscribe

with closing(subscribe(["orders"], {"enable.auto.offset.store": not FIXED})) as consumer:
    while not stopping.is_set():
        batch, due = [], time.monotonic() + 60
        while time.monotonic() < due and not stopping.is_set():
            batch += [message for message in consumer.consume(500, 1) if not message.error()]
        if batch:
            retry(post, "batches", b"\n".join(message.value() for message in batch))
        if FIXED:
            for message in batch:
                mark_done(consumer, message)
