services:
  billing:
    package: .
    instances: 2
    environment: {PROVIDER_URL: "http://{address:provider}"}
sinks:
  provider:
    http: {idempotency_key: header.Idempotency-Key}
topics:
  receipts: {partitions: 4} # so that an order and its receipt often have different leaders
inputs:
  - {topic: orders, key: "order-{n}"}
pipelines:
  - {from: orders, to: provider, guarantees: [exactly-once]}
  - {from: orders, to: receipts, guarantees: [at-least-once]}
checklist:
  deadline: 1m # it has short timeouts, and neither leases nor batches
