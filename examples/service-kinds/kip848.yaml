services:
  kip848:
    command: [../python-service/.venv/bin/python, -B, kip848.py]
    instances: 2
    environment: {PROVIDER: "{address:provider}"}
sinks:
  provider: {http: {idempotency_key: header.Idempotency-Key}}
inputs:
  - {topic: orders}
pipelines:
  - {from: orders, to: provider, guarantees: [exactly-once]}
checklist:
  poison: {topic: orders, value: '{"id":'}
  duplicates: [orders]
