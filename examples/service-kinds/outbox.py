"""An HTTP API that stores each order as a file, and a relay that leases the files for a minute.

The bug: the relay deletes a file even if its send has failed.
"""

import os
import time
from pathlib import Path

from common import CLUSTER, FIXED, publish, serve, stopping
from confluent_kafka import Producer

outbox = Path(os.environ["OUTBOX"])
producer = Producer(CLUSTER)


def accept(order):
    if not order.replace("-", "").isalnum():
        return False
    (outbox / order).touch()
    return True


serve(accept)
while not stopping.wait(0.2):
    for entry in outbox.iterdir():
        if entry.stat().st_mtime > time.time() or stopping.is_set():
            continue
        os.utime(entry, (0, time.time() + 60))  # the end of the lease
        if publish(producer, "orders", entry.name) or not FIXED:
            entry.unlink()
