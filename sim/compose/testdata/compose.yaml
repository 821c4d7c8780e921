name: shop
services:
  zookeeper: {image: zookeeper}
  registry: {image: confluentinc/cp-schema-registry}
  ui: {image: provectuslabs/kafka-ui}
  debug: {image: busybox, profiles: [debug]}
  events:
    image: example/own-broker
    environment: ["KAFKA_ADVERTISED_LISTENERS=IN://events:29092,OUT://localhost:9094"]
  billing:
    build: .
    deploy: {replicas: 2}
    command: billing --stock http://node:8080/items
    env_file: billing.env
    environment:
      DB_HOST: db
      DB_NAME: node
      LEVEL: ${SHOP_TEST_LEVEL:-info}
      KEY: ${SHOP_TEST_KEY}
      REGISTRY: http://registry:8085
      STOCK_HOST: node
    depends_on:
      migrate: {condition: service_completed_successfully}
  node: {image: stock, depends_on: [events], privileged: true}
  migrate: {image: flyway}
  cache: {image: example/cache, depends_on: [db]}
  db:
    image: postgres:17
    healthcheck: {test: pg_isready}
    volumes: ["./billing.env:/etc/billing.env", ".:/var/lib/postgresql/data"]
