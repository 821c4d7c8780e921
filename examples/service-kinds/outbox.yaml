services:
  outbox:
    command: [../python-service/.venv/bin/python, -B, outbox.py]
    instances: 2
    environment: {PORT: "{port}", OUTBOX: "{dir}"}
requests:
  checkouts: {service: outbox, path: "/order-{n}"}
pipelines:
  - {from: checkouts, to: orders, guarantees: [at-least-once]}
checklist:
  deadline: 2m
