services:
  mailer:
    package: .
    instances: 2
inputs:
  - {topic: signups, count: 100, key: "user-{n}", value: '{"user":{n}}'}
pipelines:
  - {from: signups, to: mails, guarantees: [at-least-once]}
