"""What the services of this directory share. They keep the defaults of confluent-kafka where they can."""

import http.client
import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from confluent_kafka import Consumer, KafkaException

FIXED = os.environ.get("FIXED") == "1"
CLUSTER = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}

stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())


def subscribe(topics, settings):
    consumer = Consumer({**CLUSTER, "group.id": "example", "auto.offset.reset": "earliest", **settings})
    consumer.subscribe(topics)
    return consumer


def mark_done(consumer, message):
    """Lets the next automatic commit cover a message."""
    try:
        consumer.store_offsets(message)
    except KafkaException:
        pass  # The partition has a new owner, which gets the message again.


def publish(producer, topic, key):
    """Returns whether the brokers have acknowledged the record within five seconds."""
    errors, reported = [], threading.Event()
    producer.produce(topic, "{}", key, on_delivery=lambda error, _: (errors.append(error), reported.set()))
    producer.flush(5)
    return reported.wait(0.1) and errors[0] is None


def post(name, body=b"{}", idempotency_key=None):
    """Returns whether the provider has confirmed the call."""
    connection = http.client.HTTPConnection(os.environ["PROVIDER"], timeout=5)
    try:
        connection.request("POST", "/" + name, body, {"Idempotency-Key": idempotency_key} if idempotency_key else {})
        return connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def retry(attempt, *args):
    """Repeats an attempt until it succeeds. SIGTERM exits, and leaves the work uncommitted."""
    while not attempt(*args):
        if stopping.wait(1):
            raise SystemExit


def serve(accept):
    """Serves POST /ID in the background. accept returns whether the order is safe."""

    class Orders(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(202 if accept(self.path[1:]) else 503)
            self.end_headers()

    class Server(ThreadingHTTPServer):
        request_queue_size = 128

    threading.Thread(target=Server(("127.0.0.1", int(os.environ["PORT"])), Orders).serve_forever, daemon=True).start()
