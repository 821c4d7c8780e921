services:
  billing:
    package: .
    instances: 2
    environment: {BROKER: "kafka:9092", PROVIDER_URL: "http://{address:provider}"}
sinks:
  provider:
    http: {idempotency_key: header.Idempotency-Key}
inputs:
  - {topic: orders, count: 100, key: "order-{n}", value: '{"order":"order-{n}"}'}
pipelines:
  - {from: orders, to: {topic: provider, id: value.order}, guarantees: [exactly-once]}
