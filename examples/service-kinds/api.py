"""An HTTP API that responds once the order is in Kafka.

The bug: its circuit breaker opens after a failed send, and never closes again.
"""

import math
import time

from common import CLUSTER, FIXED, publish, serve, stopping
from confluent_kafka import Producer

producer = Producer(CLUSTER)
open_until = 0


def accept(order):
    global open_until
    if time.monotonic() < open_until:
        return False
    published = publish(producer, "orders", order)
    if not published:
        open_until = time.monotonic() + 20 if FIXED else math.inf
    return published


serve(accept)
stopping.wait()
