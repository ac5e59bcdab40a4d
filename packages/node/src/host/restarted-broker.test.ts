// What a stop reports while a broker restarts for a corrupt batch index.

import { silentLogger } from '@klamm/base/env'
import { CorruptIndexError } from '@klamm/broker'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { HostBroker } from './host-broker.ts'
import { RestartedBroker } from './restarted-broker.ts'

const leftBehind = { problem: expect.stringContaining('batch index'), hasSurvivors: true }

function fake(changes: object = {}): HostBroker {
  const [failure, opened] = [new Promise(() => {}), Promise.resolve()]
  const usual = { failure, opened, ready: async () => {}, stop: async () => undefined }
  return { ...usual, ...changes } as unknown as HostBroker
}

/** The broker fails as soon as it has started. */
async function failing(restart: () => Promise<HostBroker>, changes: object = {}) {
  const failure = Promise.resolve(new CorruptIndexError('io', 'a page is corrupt'))
  const start = vi.spyOn(HostBroker, 'start')
  onTestFinished(() => start.mockRestore())
  start.mockResolvedValueOnce(fake({ failure, ...changes })).mockImplementationOnce(restart)
  const broker = new RestartedBroker({} as BrokerSettings, { log: silentLogger }, () => {})
  await broker.start()
  return { broker, restarting: () => expect.poll(() => start.mock.calls.length).toBe(2) }
}

test('a stop while the failed broker closes is not clean', async () => {
  const closed = Promise.withResolvers<undefined>()
  const { broker } = await failing(async () => fake(), { stop: () => closed.promise })
  const stopped = broker.stop(0)
  closed.resolve(undefined)
  expect(await stopped).toEqual(leftBehind)
})

test('a stop that aborts the new start is not clean', async () => {
  const started = Promise.withResolvers<HostBroker>()
  const { broker, restarting } = await failing(() => started.promise)
  await restarting()
  const stopped = broker.stop(0)
  started.reject(new Error('aborted'))
  expect(await stopped).toEqual(leftBehind)
})

test('a stop before the new broker is ready is not clean', async () => {
  const ready = () => new Promise(() => {})
  const { broker, restarting } = await failing(async () => fake({ ready }))
  await restarting()
  expect(await broker.stop(0)).toEqual(leftBehind)
})

test('a stop after the new broker is ready is clean', async () => {
  const ready = vi.fn(async () => {})
  const { broker } = await failing(async () => fake({ ready }))
  await expect.poll(() => ready.mock.settledResults[0]?.type).toBe('fulfilled')
  expect(await broker.stop(0)).toBeUndefined()
})

test('a stop during which the disk fails is not clean', async () => {
  const { promise: failure, resolve } = Promise.withResolvers<Error>()
  const stop = async () => resolve(new Error('the disk has failed'))
  const { broker } = await failing(async () => fake(), { failure, stop })
  expect(await broker.stop(0)).toMatchObject({ problem: expect.stringContaining('has failed') })
})

test('the new broker knows where the failed one has applied its users', async () => {
  const { broker, restarting } = await failing(async () => fake())
  await restarting()
  const [first, second] = vi.mocked(HostBroker.start).mock.calls.map(call => call[1].declaredIn)
  first?.add('cluster')
  expect(second?.has('cluster')).toBe(true)
  await broker.stop(0)
})
