"""Charges each order once, in a group with the consumer protocol of KIP-848.

The bugs: its idempotency key is the record's position, and invalid JSON ends the process.
"""

import json
from contextlib import closing

from common import FIXED, mark_done, post, retry, stopping, subscribe

with closing(subscribe(["orders"], {"group.protocol": "consumer", "enable.auto.offset.store": False})) as consumer:
    while not stopping.is_set():
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        try:
            order = json.loads(message.value())["id"]
            retry(post, order, b"{}", order if FIXED else f"{message.partition()}-{message.offset()}")
        except json.JSONDecodeError:
            if not FIXED:
                raise
            print("skipping", message.key(), flush=True)
        mark_done(consumer, message)
