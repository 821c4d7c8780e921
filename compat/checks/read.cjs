// Reads topics with a JavaScript client. See read.sh for the arguments.
'use strict'

const { writeSync } = require('node:fs')

const [client, bootstrap, size, ...rest] = process.argv.slice(2)
const [brokers, fetchBytes, groupId] = [bootstrap.split(','), Number(size), `reader-${process.pid}`]
const ranges = rest.map(each => each.split(':')).map(([topic, first, last]) => ({ topic, first, last }))
const topics = ranges.map(r => r.topic)
const fromStart = ranges[0].first < 0
const unread = new Set(ranges.map(r => `${r.topic} ${r.last}`))

function show (topic, { offset, value }) {
  writeSync(1, `${topic} ${offset} ${value?.toString('hex') ?? ''}\n`)
  unread.delete(`${topic} ${offset}`)
  if (unread.size === 0) process.exit(0)
}

async function readWithKafkaJS () {
  const { Kafka, logLevel } = require('kafkajs')
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
  const consumer = kafka.consumer({ groupId, ...(fetchBytes && { maxBytesPerPartition: fetchBytes }) })
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  if (!fromStart) consumer.on(consumer.events.GROUP_JOIN, () => ranges.forEach(({ topic, first }) => consumer.seek({ topic, partition: 0, offset: first })))
  await consumer.run({ autoCommit: false, eachMessage: async ({ topic, message }) => show(topic, message) })
}

async function readWithPlatformatic () {
  const { Consumer, FetchIsolationLevels } = require('@platformatic/kafka')
  const consumer = new Consumer({
    clientId: 'compat', bootstrapBrokers: brokers, groupId, autocommit: false, isolationLevel: FetchIsolationLevels.READ_COMMITTED, ...(fetchBytes && { maxBytes: fetchBytes })
  })
  const offsets = ranges.map(({ topic, first }) => ({ topic, partition: 0, offset: BigInt(first) }))
  for await (const message of await consumer.consume({ topics, ...(fromStart ? { mode: 'earliest' } : { mode: 'manual', offsets }) })) {
    show(message.topic, message)
  }
}

(client === 'kafkajs' ? readWithKafkaJS : readWithPlatformatic)()
