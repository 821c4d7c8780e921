services:
  share:
    command: [../python-service/.venv/bin/python, -B, share.py]
    instances: 2
    environment: {PROVIDER: "{address:provider}"}
sinks:
  provider: {http: {idempotency_key: header.Idempotency-Key}}
inputs:
  - {topic: orders}
pipelines:
  - {from: orders, to: provider, guarantees: [exactly-once]}
checklist:
  deadline: 2m
  accept:
    backlog-at-start: a new share group starts at the latest offset, unless share.auto.offset.reset is set
