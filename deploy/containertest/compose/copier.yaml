# The input of import-compose. The copier starts from the beginning after each kill, so it copies every
# order at least once. A broker of its own stands in for a database.
services:
  kafka:
    image: apache/kafka
    ports: ["9092:9092"]
  copier:
    image: ${SERVICE_IMAGE}
    command:
      - bash
      - -c
      - while sleep 1; do odradek consume --bootstrap-server kafka:9092 --topic orders --from-beginning |
        odradek produce --bootstrap-server $${STORE:-store}:7000 --topic rows; done
  store:
    image: ${SERVICE_IMAGE}
    command: [bash, -c, "odradek serve --data /tmp/store --listen 0.0.0.0:7000 --set advertised.listeners=PLAINTEXT://$$HOSTNAME:7000"]
    expose: [7000]
