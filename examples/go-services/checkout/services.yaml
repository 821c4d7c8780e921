services:
  checkout:
    package: .
    instances: 2
    environment: {BROKER: "kafka:9092", REDIS: "{address:redis}", LISTEN: "127.0.0.1:{port}"}
dependencies:
  redis:
    command: [go, run, ./redis, "127.0.0.1:{port}"]
requests:
  checkouts: {service: checkout, path: "/orders/order-{n}"}
pipelines:
  - {from: checkouts, to: orders, guarantees: [at-least-once]}
