// The queues of one client share their connections.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { expect, onTestFinished, test } from 'vitest'
import { Connection } from '../../../../packages/broker/src/network/connection.ts'
import { diagnostics } from '../../../../packages/client/src/diagnostics.ts'
import { Connection as ClientConnection } from '../../../../packages/client/src/network/connection.ts'
import { getter, method } from '../../mutations/patching.ts'
import { kinds, onKafka, onStore } from '../world.ts'

function countConnections(): () => number {
  let count = 0
  for (const [{ name }, step] of [
    [diagnostics.connect, 1],
    [diagnostics.disconnect, -1],
  ] as const) {
    const listener = (event: unknown): void => {
      if ((event as { clientId: string }).clientId === 'counted') count += step
    }
    subscribe(name, listener)
    onTestFinished(() => void unsubscribe(name, listener))
  }
  return () => count
}

test.each([
  ['Klamm', 4],
  ['a broker that keeps responses in order', 4 + 4 * 10],
])('on %s, ten queues with workers and waits delay none of the others', (broker, expected) => {
  if (broker !== 'Klamm') {
    onTestFinished(method(Connection.prototype, 'stopOrdering', () => () => {}))
    onTestFinished(getter(ClientConnection.prototype, 'isUnordered', () => () => false))
  }
  const connections = countConnections()
  return onKafka(async (_, world) => {
    const kafka = world.client({ clientId: 'counted' })
    const names = Array.from({ length: 10 }, (_, i) => `q${i}`)
    const queues = await Promise.all(names.map(name => kafka.queue<number, number>(name)))
    const run = async (queue: (typeof queues)[number]) =>
      (await queue.add('a', 1)).waitUntilFinished()
    for (const queue of queues) queue.worker(job => job.data + 1)
    await Promise.all(queues.map(run))
    expect(connections()).toBe(expected)
    for (const queue of queues) {
      const startMs = world.clock.monotonicMs()
      expect(await run(queue)).toBe(2)
      expect(world.clock.monotonicMs() - startMs).toBeLessThan(100)
      await queue.close()
    }
    expect(connections()).toBe(0)
  })()
})

test.each(kinds)(
  '%s opens on a broker whose handshake takes longer than the connection timeout',
  (_name, on) =>
    on(async (_, world) => {
      onTestFinished(
        method(ClientConnection.prototype, 'handshake', original => {
          return async function (makeCall) {
            await world.clock.sleep(20_000)
            await original.call(this, makeCall)
          }
        }),
      )
      const kafka = world.client({ connectionTimeoutMs: 3_000 })
      const queues = await Promise.all(
        ['a', 'b'].map(name => kafka.queue(name, { sendTimeout: false })),
      )
      for (const queue of queues) queue.worker(() => 'done')
      const jobs = await Promise.all(queues.map(queue => queue.add('a', 1)))
      expect(await Promise.all(jobs.map(job => job.waitUntilFinished()))).toEqual(['done', 'done'])
    })(),
)

test('S14: 300 idle queues with a worker each share five connections and ask rarely', () => {
  const connections = countConnections()
  let requests = 0
  const start = (event: unknown): void => {
    if ((event as { clientId: string }).clientId === 'counted') requests += 1
  }
  diagnostics.request.start.subscribe(start)
  onTestFinished(() => void diagnostics.request.start.unsubscribe(start))
  return onStore(async (_, world) => {
    const kafka = world.client({ clientId: 'counted' })
    const names = Array.from({ length: 300 }, (_, i) => `q${i}`)
    const queues = await Promise.all(names.map(name => kafka.queue<number, number>(name)))
    await Promise.all(queues.map(queue => queue.worker(job => job.data + 1).waitUntilReady()))
    await world.clock.sleep(1_000)
    requests = 0
    await world.clock.sleep(60_000)
    expect(requests / 60).toBeLessThan(12)
    expect(connections()).toBeLessThanOrEqual(5)
    for (const queue of queues.filter((_, i) => i % 60 === 59)) {
      const startMs = world.clock.monotonicMs()
      expect(await (await queue.add('a', 1)).waitUntilFinished()).toBe(2)
      expect(world.clock.monotonicMs() - startMs).toBeLessThan(100)
    }
    await Promise.all(queues.map(queue => queue.close()))
    expect(connections()).toBe(0)
  })()
})
