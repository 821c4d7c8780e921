services:
  bookings:
    command: [../python-service/.venv/bin/python, -B, bookings.py, repeat]
    environment:
      DATABASE_URL: &url "postgresql://postgres@{address:db}/postgres"
dependencies:
  db:
    command: [../python-service/postgres, "{dir}", "{port}"]
    ready: [pg_isready, -d, *url]
    setup: [psql, *url, -Xc, "CREATE TABLE entries (order_id text); CREATE TABLE processed (id text PRIMARY KEY)"]
sinks:
  entries:
    command: [psql, *url, -XAtc, "SELECT order_id FROM entries"]
inputs:
  - {topic: orders, count: 200, key: "order-{n}"}
pipelines:
  - {from: orders, to: entries, guarantees: [exactly-once]}
