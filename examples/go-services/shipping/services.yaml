services:
  shipping:
    package: .
    instances: 2
    environment: {STOCK_URL: "http://stock:8080"}
  stock:
    package: ./stock
inputs:
  - {topic: orders, count: 100, key: "order-{n}", value: '{"order":{n}}'}
pipelines:
  - {from: orders, to: shipments, guarantees: [at-least-once]}
