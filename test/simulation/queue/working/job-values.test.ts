// Keys and errors reach the application without losing what tells them apart.

import { expect, test } from 'vitest'
import { withBuilds } from '../builds.ts'

test.for([true, false])('foreign keys that are not text differ (ordered: %s)', ordered =>
  withBuilds({}, async ({ world, rest }) => {
    const [kafka, keys] = [world.client(), [] as unknown[]]
    const queue = await kafka.queue('keys', { ordered })
    queue.worker(job => void keys.push(job.key))
    const producer = kafka.producer()
    for (const byte of [65, 200, 201])
      await producer.send({ topic: 'keys', messages: [{ key: Uint8Array.of(byte), value: '1' }] })
    await rest()
    expect(keys.sort()).toEqual(['A', 'hex:c8', 'hex:c9'])
  }),
)

test("a waiter gets an error's details, but no secrets", () =>
  withBuilds({ attempts: 1 }, async ({ orders, deploy, add }) => {
    const details = { items: [{ sku: 'A-1', left: 0 }], cents: 5n }
    const response = { status: 409, body: 'private', headers: { cookie: 'c' } }
    await deploy(() => {
      throw Object.assign(new Error('sold out'), { details: { ...details, token: 't' }, response })
    })
    await add()
    const { cause } = Object(await orders.waitUntilFinished('a').catch(error => error))
    expect({ ...cause }).toEqual({ details, response: { status: 409 } })
  }))
