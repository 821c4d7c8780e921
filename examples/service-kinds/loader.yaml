services:
  loader:
    command: [../python-service/.venv/bin/python, -B, loader.py]
    instances: 2
    environment: {PROVIDER: "{address:provider}"}
sinks:
  provider: {http: {}}
inputs:
  - {topic: orders}
pipelines:
  - {from: orders, to: {topic: provider, id: value.id}, guarantees: [at-least-once]}
checklist:
  deadline: 3m
