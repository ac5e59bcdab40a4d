// Klamm's consumer with its defaults: a new group starts at the end, and commits that position.

import { Kafka } from 'klamm'

const { KAFKA_BROKER, STORE_HOST, STORE_PORT } = process.env

const kafka = new Kafka({ brokers: [`${KAFKA_BROKER}`] })
await kafka.consumer({ groupId: 'billing', topics: ['orders'] }).run({
  async eachMessage({ value }) {
    const url = `http://${STORE_HOST}:${STORE_PORT}/orders/${value}`
    const { ok, status } = await fetch(url, { method: 'PUT' })
    if (!ok) throw new Error(`the store responded with ${status}`)
  },
})
