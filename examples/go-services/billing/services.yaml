services:
  billing:
    package: .
    instances: 2
inputs:
  - {topic: orders, count: 100, key: "order-{n}", value: '{"order":{n}}'}
pipelines:
  - {from: orders, to: payments, guarantees: [exactly-once]}
