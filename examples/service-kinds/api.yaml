services:
  api:
    command: [../python-service/.venv/bin/python, -B, api.py]
    instances: 2
    environment: {PORT: "{port}"}
requests:
  checkouts: {service: api, path: "/order-{n}"}
pipelines:
  - {from: checkouts, to: orders, guarantees: [at-least-once]}
checklist:
  deadline: 1m
