services:
  retries:
    command: [../python-service/.venv/bin/python, -B, retries.py]
    instances: 2
    environment: {PROVIDER: "{address:provider}"}
topics:
  orders-retry:
sinks:
  provider: {http: {}}
inputs:
  - {topic: orders}
pipelines:
  - {from: orders, to: provider, or: orders-dead, guarantees: [at-least-once]}
checklist:
  deadline: 2m
