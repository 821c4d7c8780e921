services:
  billing:
    # The options make the JVM start faster, which it does after every kill.
    command: [java, -XX:TieredStopAtLevel=1, -XX:+UseSerialGC, -cp, "target/*", StreamBilling]
    instances: 2
inputs:
  - {topic: orders, count: 200, key: "order-{n}", value: '{"order":{n}}'}
pipelines:
  - {from: orders, to: payments, guarantees: [exactly-once]}
