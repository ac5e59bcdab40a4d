// Tests the connection and request events that diagnostics channels and observers receive.

import { subscribe, tracingChannel, unsubscribe } from 'node:diagnostics_channel'
import { FindCoordinator } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from './core.ts'
import type { RequestTrace } from './network/call.ts'
import { FakeCluster } from './testing/fake-cluster.ts'

test('publishes connect and disconnect events that identify the client and broker', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  const events: unknown[] = []
  const hear = (event: unknown, name: string | symbol): void => {
    events.push([name, event])
  }
  const channels = ['klamm:client:connect', 'klamm:client:disconnect']
  for (const channel of channels) subscribe(channel, hear)
  await using core = openCore(fake.options({ clientId: 'me' }))
  await fake.settle(core.metadata.refresh())
  await fake.settle(core.metadata.topics('all'))
  fake.disconnect(1)
  await fake.run(100)
  for (const channel of channels) unsubscribe(channel, hear)
  const about = { clientId: 'me', address: 'broker-1:9092', lane: 'main' }
  expect(events).toMatchObject([
    ['klamm:client:connect', about],
    ['klamm:client:disconnect', { ...about, brokerId: 1 }],
  ])
})

test('a request is traced from its start to its response or failure', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  const seen: unknown[] = []
  const traced = tracingChannel('klamm:client:request')
  const hear = (what: string) => (context: object) => void seen.push([what, { ...context }])
  const listeners = {
    start: hear('start'),
    end: () => {},
    asyncStart: hear('answered'),
    asyncEnd: () => {},
    error: hear('error'),
  }
  await using core = openCore(fake.options({ clientId: 'me' }))
  await fake.settle(core.metadata.topics('all'))
  traced.subscribe(listeners)
  const body = { key: 'g', keyType: 0, coordinatorKeys: ['g'] }
  await fake.settle(core.brokers.request(1, FindCoordinator, body))
  fake.once(FindCoordinator, 'close')
  await fake.rejection(core.brokers.request(1, FindCoordinator, body))
  traced.unsubscribe(listeners)
  const about = { clientId: 'me', brokerId: 1, api: 'FindCoordinator' }
  expect(seen).toMatchObject([
    ['start', about],
    ['answered', { ...about, version: 6 }],
    ['start', about],
    ['error', { ...about, error: { code: 'ERR_CONNECTION' } }],
    ['answered', about],
  ])
})

test('an observer receives begun, written and ended for each request', async () => {
  await using fake = new FakeCluster({ brokers: 1 })
  const seen: string[] = []
  let last: RequestTrace | undefined
  const hear = (what: string) => (request: RequestTrace) => {
    last = request
    seen.push(`${what} ${request.api}${request.sentAtMs === undefined ? ' waiting' : ''}`)
  }
  const observer = { begun: hear('begun'), written: hear('written'), ended: hear('ended') }
  await using core = openCore(fake.options({ clientId: 'me' }), observer)
  await fake.settle(core.metadata.topics('all'))
  const body = { key: 'g', keyType: 0, coordinatorKeys: ['g'] }
  await fake.settle(core.brokers.request(1, FindCoordinator, body))
  expect(seen).toEqual([
    'begun Metadata waiting',
    'written Metadata',
    'ended Metadata',
    'written FindCoordinator',
    'begun FindCoordinator',
    'ended FindCoordinator',
  ])
  expect(last).toMatchObject({ brokerId: 1, address: 'broker-1:9092', apiKey: 10, version: 6 })
  expect(last?.answerBytes).toBeGreaterThan(20)
})
