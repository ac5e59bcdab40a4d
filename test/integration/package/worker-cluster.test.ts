// Runs the workspace in worker-cluster/, installed by pnpm from the tarball. Three workers form the
// cluster, and are restarted and killed while the API accepts orders.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { execute, spawn, temporaryDirectory } from '@klamm/base/fixture'
import { json } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { buildTimeoutMs, builtPackages, pnpmCommand } from './installed.ts'

const workspace = temporaryDirectory()
const ids = [0, 1, 2]
let output = ''
let firstPort = 0

const addressOf = (kind: 'peers' | 'metrics' | 'api', id = 0): string =>
  `127.0.0.1:${firstPort + 3 * ['peers', 'metrics', 'api'].indexOf(kind) + id}`
const peerAddresses = (): string => ids.map(id => addressOf('peers', id)).join()

beforeAll(async () => {
  const { klamm } = await builtPackages()
  cpSync(klamm, join(workspace, 'klamm.tgz'))
  cpSync(join(import.meta.dirname, '../worker-cluster'), workspace, { recursive: true })
  const install = ['install', '--prefer-offline', '--no-frozen-lockfile']
  await execute(await pnpmCommand(), install, { cwd: workspace })
  firstPort = await freePorts(7)
}, buildTimeoutMs)

/**
 * A detached process does not receive the signals sent to the test run, so this preloaded module
 * exits when standard input closes.
 */
const exitWithTest =
  "data:text/javascript,import { isMainThread } from 'node:worker_threads';" +
  "if (isMainThread) process.stdin.on('end', () => process.exit(1)).resume().unref()"

function start(service: 'api' | 'worker', variables: Record<string, string>): ChildProcess {
  const args = ['--import', exitWithTest, '--env-file=local.env', `services/${service}/main.js`]
  const env = { ...process.env, KLAMM_BROKER_JOIN: peerAddresses(), ...variables }
  // Linux shares the CPU among sessions, so a detached service competes less with parallel tests.
  const child = spawn(process.execPath, args, { cwd: workspace, env, detached: true })
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', chunk => {
      output += chunk
    })
  }
  return child
}

function startWorker(id: number): ChildProcess {
  return start('worker', {
    KLAMM_BROKER_DATA_DIRECTORY: `data/${id}`,
    KLAMM_BROKER_PEERS_LISTEN: addressOf('peers', id),
    KLAMM_BROKER_METRICS: addressOf('metrics', id),
  })
}

function until(what: string, holds: () => boolean | Promise<boolean>): Promise<true> {
  const describe = () => `${what}\n${output.slice(-6_000)}`
  return eventually(async () => (await holds()) || undefined, describe, 120_000)
}

function isReady(id: number): Promise<boolean> {
  const status = fetch(`http://${addressOf('metrics', id)}/readyz`, { method: 'HEAD' })
  return status.then(({ ok }) => ok).catch(() => false)
}

/** Posts 25 orders a second, without waiting for responses. */
function startLoad() {
  const statuses: Promise<number | string>[] = []
  const timer = setInterval(() => {
    const id = statuses.length
    const body = JSON.stringify({ id: `${id}`, customer: `customer-${id % 6}`, cents: 100 })
    const response = fetch(`http://${addressOf('api')}/orders`, { method: 'POST', body })
    statuses.push(response.then(async r => (await r.text()) && r.status).catch(String))
  }, 40)
  return { statuses, [Symbol.dispose]: () => clearInterval(timer) }
}

test('a rolling restart and a kill -9 under load lose nothing', async () => {
  const workers = ids.map(startWorker)
  const api = start('api', { PORT: `${firstPort + 6}` })
  await until(
    'starting the workers and the API',
    () => output.match(/worker is running|API is listening/g)?.length === 4,
  )

  const peers = { secret: 'only-for-a-trial-on-one-machine-never-in-production' }
  await using reader = await startBroker({ join: peerAddresses(), peers, logLevel: 'silent' })
  await using consumer = reader.client().consumer({
    topics: ['invoices'],
    partitions: 'all',
    fromBeginning: true,
    value: json<{ orderId: string; issuedBy: number }>(),
  })
  /** The worker that issued the first invoice of each order. */
  const issuers = new Map<number, number>()
  const reading = consumer.run({
    eachMessage({ value }) {
      const orderId = Number(value!.orderId)
      if (!issuers.has(orderId)) issuers.set(orderId, value!.issuedBy)
    },
  })
  /**
   * Resolves once these workers are ready, and each has invoiced an order that was sent after this
   * call.
   */
  const untilWorking = async (running: readonly number[]): Promise<void> => {
    const firstId = load.statuses.length
    await until(`invoices from the workers ${running}`, async () => {
      const recent = new Set([...issuers].filter(([id]) => id >= firstId).map(([, by]) => by))
      const isEachWorking = recent.size >= running.length
      return isEachWorking && (await Promise.all(running.map(isReady))).every(Boolean)
    })
  }

  using load = startLoad()
  await untilWorking(ids)
  for (const id of ids) {
    workers[id]!.kill('SIGTERM')
    expect(await once(workers[id]!, 'exit'), output.slice(-6_000)).toEqual([0, null])
    workers[id] = startWorker(id)
    await untilWorking(ids)
  }
  workers[0]!.kill('SIGKILL')
  await once(workers[0]!, 'exit')
  await untilWorking([1, 2])
  // A job that the kill has interrupted waits until the cluster can lose an instance again.
  workers[0] = startWorker(0)
  await untilWorking(ids)
  load[Symbol.dispose]()

  expect(new Set(await Promise.all(load.statuses))).toEqual(new Set([202]))
  await until('an invoice for every order', () => issuers.size === load.statuses.length)
  await consumer.close()
  await reading
  api.kill('SIGTERM')
  expect(await once(api, 'exit')).toEqual([0, null])
})
