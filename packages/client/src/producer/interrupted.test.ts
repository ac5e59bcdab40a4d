// Interrupts a producer at many points in time. Whatever it is waiting for, the call must settle
// promptly and leak nothing.

import { expect, test } from 'vitest'
import { Kafka } from '../kafka.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import type { Producer } from './producer.ts'

/**
 * When to interrupt, in virtual ms after the first call: from before the first connection until
 * after the last response.
 */
const moments = [0, 0.1, 0.5, 1, 1.5, 2, 3, 4, 5, 7, 10, 15, 20, 30, 60, 150, 400, 1_500]

const states = {
  up: () => {},
  slow: (fake: FakeCluster) => {
    for (const id of [1, 2, 3]) fake.delay(id, 40)
  },
  down: (fake: FakeCluster) => {
    for (const id of [1, 2, 3]) fake.kill(id)
  },
  silent: (fake: FakeCluster) => {
    for (const id of [1, 2, 3]) fake.vanish(id)
  },
} satisfies Record<string, (fake: FakeCluster) => void>

const calls: Readonly<
  Record<string, (producer: Producer, signal?: AbortSignal) => Promise<unknown>>
> = {
  connect: (producer, signal) => producer.connect({ signal }),
  send: (producer, signal) => {
    return producer.send({ topic: 'a', messages: [{ value: 'v' }] }, { signal })
  },
  flush: (producer, signal) => {
    producer.send({ topic: 'a', messages: [{ value: 'v' }] }).catch(() => {})
    return producer.flush({ signal })
  },
}

const ends: readonly string[] = ['fulfilled', 'ERR_ABORTED']

/** `fulfilled`, or the code of the error. */
function outcomeOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'fulfilled',
    (error: { readonly code: unknown }) => error.code,
  )
}

for (const [state, bringAbout] of Object.entries(states)) {
  for (const [name, call] of Object.entries(calls)) {
    test(`an abort signal cancels ${name} at any moment, with brokers that are ${state}`, async () => {
      for (const moment of moments) {
        await using fake = new FakeCluster({ topics: { a: 1 } })
        bringAbout(fake)
        const producer = new Kafka(fake.options()).producer()
        const abort = new AbortController()
        let tookMs = Number.POSITIVE_INFINITY
        const outcome = outcomeOf(call(producer, abort.signal)).finally(() => {
          tookMs = fake.nowMs
        })
        await fake.run(moment)
        abort.abort()
        // `connect` fails immediately when no broker accepts the connection.
        const expected = name === 'connect' ? [...ends, 'ERR_CONNECTION'] : ends
        expect(expected).toContain(await fake.settle(outcome))
        expect(tookMs).toBeLessThanOrEqual(moment)
        await fake.settle(producer.close({ timeoutMs: 100 }))
        await fake.run(100)
        expect([moment, fake.pendingTimers, fake.openConnections]).toEqual([moment, 0, 0])
      }
    })

    test(`close() settles ${name} at any moment, with brokers that are ${state}`, async () => {
      for (const moment of moments) {
        await using fake = new FakeCluster({ topics: { a: 1 } })
        bringAbout(fake)
        const producer = new Kafka(fake.options()).producer()
        const outcome = outcomeOf(call(producer))
        await fake.run(moment)
        const atMs = fake.nowMs
        await fake.settle(producer.close({ timeoutMs: 300 }))
        expect(fake.nowMs - atMs).toBeLessThan(301)
        expect(['fulfilled', 'ERR_CLOSED', 'ERR_CONNECTION']).toContain(await fake.settle(outcome))
        await fake.run(100)
        expect([moment, fake.pendingTimers, fake.openConnections]).toEqual([moment, 0, 0])
      }
    })
  }
}
