services:
  scoring:
    command: [.venv/bin/python, scoring.py]
    instances: 2
inputs:
  - {topic: orders, count: 200, key: "order-{n}", value: '{"order":{n}}'}
pipelines:
  - {from: orders, to: scores, guarantees: [at-least-once]}
