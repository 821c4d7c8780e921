services:
  ledger:
    command: [.venv/bin/python, ledger.py]
    instances: 2
    environment:
      DATABASE_URL: &url "postgresql://postgres@{address:db}/postgres"
dependencies:
  db:
    command: [./postgres, "{dir}", "{port}"]
    ready: [pg_isready, -d, *url]
    setup: [psql, *url, -Xc, "CREATE TABLE entries (id uuid PRIMARY KEY, order_id text)"]
sinks:
  entries:
    command: [psql, *url, -XAtc, "SELECT order_id FROM entries"]
inputs:
  - {topic: orders, count: 200, key: "order-{n}"}
pipelines:
  - {from: orders, to: entries, guarantees: [exactly-once]}
