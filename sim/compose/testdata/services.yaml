# Replace or delete each value that has the tag !fill-in.
# Services are under test and get killed; move an entry if it is only a dependency.
# events is left out: the run has its own brokers, and creates what is listed under the key topics.
# registry is left out: the run has its own, at {address:schema-registry}.
# ui is left out: the run does not need it.
# zookeeper is left out: the run does not need it.
# debug is left out: its profile is not in COMPOSE_PROFILES.
x-unset: !fill-in "these variables were empty; set them and import again, or delete this line: SHOP_TEST_KEY"
services:
  billing:
    image: shop-billing # first run: docker compose build billing
    command: [billing, --stock, 'http://{address:my-node}/items']
    instances: 2
    env_file: [billing.env]
    environment:
      BROKER: '{address:brokers}'
      DB_HOST: db
      DB_NAME: node
      KEY: ""
      LEVEL: info
      REGISTRY: http://{address:schema-registry}
      STOCK_HOST: !fill-in "node (this name does not resolve: write {address:my-node}, or 127.0.0.1 and {port:my-node})"
  my-node:
    # Not converted: privileged
    image: stock
    port: 8080
dependencies:
  migrate: !fill-in "migrate runs to completion; do its work in a setup, such as {setup: [./migrate, '{address:NAME}']}"
  db:
    # Not converted: the mount /var/lib/postgresql/data
    image: postgres:17
    port: 5432
    volumes: ['billing.env:/etc/billing.env:ro']
    ready: [sh, -c, pg_isready]
  cache:
    image: example/cache
    port: !fill-in "the port on which it listens"
cluster:
  addresses: ['events:29092', 'events:9092']
inputs: !fill-in "the records to produce, such as [{topic: orders, count: 100}]"
pipelines: !fill-in "the topic or sink that they must reach, such as [{from: orders, to: payments, guarantees: [at-least-once]}]"
