// The exit code after `close`, when the broker gives no verdict or shares its host.

import { temporaryDirectory } from '@klamm/base/fixture'
import { HostBroker } from '@klamm/node/host/host-broker'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Supervisor } from '../auto-restart/supervisor.ts'
import type { ServiceBroker } from './service-broker.ts'
import { OwnerServer } from './sharing/owner-server.ts'
import { type BrokerOptions, startBroker } from './start-broker.ts'

async function exitCodeOfClose(
  options: BrokerOptions = {},
  use?: (broker: ServiceBroker) => Promise<void>,
) {
  const dataDirectory = temporaryDirectory()
  const before = process.exitCode
  onTestFinished(() => {
    process.exitCode = before
  })
  process.exitCode = 0
  const broker = await startBroker({
    dataDirectory,
    mode: 'inline',
    logLevel: 'silent',
    env: {},
    ...options,
  })
  await use?.(broker)
  await broker.close()
  return process.exitCode
}

test('a cluster of one closes with 0', async () => {
  expect(await exitCodeOfClose()).toBe(0)
})

test('a hand-over that was due and did not happen sets 75', async () => {
  using _ = vi.spyOn(HostBroker.prototype, 'onHandOverDue').mockImplementation(tell => tell(true))
  expect(await exitCodeOfClose()).toBe(75)
})

test.each([
  ['goes on', true, 0],
  ['begins to close during the hand-over', false, 75],
])('data left behind, while another process of the host %s', async (_, goesOn, code) => {
  using isNeeded = vi.spyOn(OwnerServer.prototype, 'isNeeded', 'get').mockReturnValue(true)
  const { stop } = HostBroker.prototype
  using _stop = vi.spyOn(HostBroker.prototype, 'stop').mockImplementation(async function (
    this: HostBroker,
    ms,
  ) {
    await stop.call(this, ms)
    isNeeded.mockReturnValue(goesOn)
    return { problem: 'the last copy', hasSurvivors: true }
  })
  expect(await exitCodeOfClose()).toBe(code)
})

test('a single instance that closes between a crash of its broker and the restart sets 75', async () => {
  const path = temporaryDirectory()
  const { promise, resolve: crash } = Promise.withResolvers<Error>()
  using _ = vi.spyOn(HostBroker.prototype, 'failure', 'get').mockReturnValue(promise)
  const crashed = Promise.withResolvers<void>()
  using _restart = vi
    .spyOn(Supervisor.prototype, 'recordCrash')
    .mockImplementation(() => crashed.resolve())
  const backup = { url: `file://${path}`, restoreIfEmpty: true }
  const code = await exitCodeOfClose({ backup }, async broker => {
    await broker.ready()
    crash(new Error('a bug'))
    await crashed.promise
  })
  expect(code).toBe(75)
})
