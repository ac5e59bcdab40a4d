// Broker processes lose all three disks under transactional and queue load, and are restored.

import { once } from 'node:events'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { seededRandom } from '@klamm/base'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { expect, onTestFinished, test } from 'vitest'
import type { HistoryEvent } from '../../history/event.ts'
import { Recorder } from '../../history/recorder.ts'
import { TransactionalLoad } from '../../history/transactional-load.ts'
import { verdictOf } from '../../history/verdict.ts'
import { freePorts } from '../free-ports.ts'
import { klamm } from '../klamm-command.ts'
import { bundledCommand } from '../package/bundled.ts'
import { testConfig } from '../test-cluster.ts'
import { folderUrl } from './folder-url.ts'

const root = temporaryDirectory()

/** As in a StatefulSet. */
const ids = [0, 1, 2]
const firstPort = await freePorts(2 * ids.length)
const brokers = ids.map(id => `127.0.0.1:${firstPort + 2 * id}`)
const dataOf = (id: number): string => join(root, `data-${id}`)
const url = folderUrl(root, 'bucket')
const soon = { timeout: 120_000, interval: 200 }
const partitionCount = 3

/** Resolves when the broker is ready, with a function that kills it. */
async function start(id: number): Promise<() => Promise<unknown>> {
  const file = join(root, `broker-${id}.json`)
  const settings = {
    id,
    cluster: '4kq2Jt0hQ3GmDq0mVvY0dw',
    voters: ids.map(each => `${each}@127.0.0.1:${firstPort + 2 * each + 1}`).join(),
    clients: { listen: brokers[id] },
    data: dataOf(id),
    backup: { url, intervalMs: 200 },
    config: { ...testConfig, 'broker.session.timeout.ms': 6_000 },
  }
  writeFileSync(file, JSON.stringify(settings))
  const child = spawn(process.execPath, [bundledCommand, 'broker', '--config', file])
  const closed = once(child, 'close')
  const kill = () => {
    child.kill('SIGKILL')
    return closed
  }
  onTestFinished(async () => void (await kill()))
  let said = ''
  child.stderr.on('data', chunk => {
    said += chunk
  })
  await new Promise((resolve, reject) => {
    child.stdout.on('data', chunk => `${chunk}`.includes('ready: broker') && resolve(undefined))
    void closed.then(() => reject(new Error(said)))
  })
  return kill
}

interface Flow {
  readonly n: number
  readonly addedMs: number
  readonly id: string
  finishedMs?: number
}

/** Each flow doubles its number in one queue, and passes the result on to a job in another. */
async function openQueues() {
  const kafka = new Kafka({ brokers })
  const first = await kafka.queue<number, number>('first')
  const second = await kafka.queue<number, unknown>('second')
  const runs = new Set<number>()
  const options = { concurrency: 10 }
  first.worker(job => runs.add(job.data) && 2 * job.data, options).on('error', () => {})
  second
    .worker(async job => runs.add(job.data) && (await job.dependencies()).a?.result, options)
    .on('error', () => {})
  const flows: Flow[] = []
  let isOpen = true
  async function add(n: number): Promise<void> {
    const { jobs } = await kafka.addFlow([
      { ref: 'a', queue: first, data: n, opts: { delay: 50 * (n % 10) } },
      { ref: 'b', queue: second, data: n, dependsOn: ['a'] },
    ])
    const flow: Flow = { n, id: jobs.b.id, addedMs: Date.now() }
    flows.push(flow)
    await jobs.b.waitUntilFinished()
    flow.finishedMs = Date.now()
  }
  async function load(): Promise<void> {
    for (let n = 0; isOpen; n++) {
      add(n).catch(() => {})
      await sleep(50)
    }
  }
  async function close(): Promise<void> {
    isOpen = false
    await Promise.allSettled([first, second].map(queue => queue.close({ timeoutMs: 0 })))
  }
  return { first, second, runs, flows, load, [Symbol.asyncDispose]: close }
}

/** What the clients knew at the point. A later success may have been lost. */
function asOf(timed: readonly [number, HistoryEvent][], pointMs: number): HistoryEvent[] {
  return timed.flatMap(([wallMs, event]): HistoryEvent[] => {
    if (wallMs < pointMs) return [event]
    if (event.event === 'ok') return [{ ...event, event: 'info', error: 'after the point' }]
    return event.event === 'poll' ? [] : [event]
  })
}

async function newestPointMs(): Promise<number> {
  const { out } = await klamm('backup', 'ls', url, '--format', 'json')
  return Date.parse(JSON.parse(out).at(-1)?.newest)
}

test('a cluster that loses all its disks comes back as it was at the last point', async () => {
  const kills = await Promise.all(ids.map(start))
  const [topic, copyTopic] = ['orders', 'copies']
  {
    await using admin = new Kafka({ brokers }).admin()
    const topics = [topic, copyTopic].map(each => ({
      topic: each,
      numPartitions: partitionCount,
    }))
    await admin.createTopics({ topics })
  }
  const timed: [number, HistoryEvent][] = []
  const recorder = new Recorder(event => timed.push([Date.now(), event]))
  const place = { recorder, bootstrapServers: brokers, topic, copyTopic, partitionCount }
  const transactions = new TransactionalLoad({
    ...place,
    random: seededRandom(1),
    maxLifeMs: 8_000,
  })
  const before = await openQueues()
  transactions.start()
  void before.load()
  const finishedCount = () => before.flows.filter(each => each.finishedMs).length
  await expect
    .poll(() => Math.min(transactions.committedCount, finishedCount()), soon)
    .toBeGreaterThan(30)
  const enoughMs = Date.now()
  await expect.poll(newestPointMs, soon).toBeGreaterThan(enoughMs)

  await Promise.all(kills.map(kill => kill()))
  for (const id of ids) rmSync(dataOf(id), { recursive: true })
  await Promise.allSettled([transactions.stop(), before[Symbol.asyncDispose]()])
  recorder.flush()
  const restored = await klamm('restore', url, '--data', join(root, 'all'), '--format', 'json')
  expect(restored.code, restored.err).toBe(0)
  const pointMs = Date.parse(JSON.parse(restored.out).point)
  const history = asOf(timed.splice(0), pointMs)
  for (const id of ids) renameSync(join(root, 'all', `broker-${id}`), dataOf(id))
  await Promise.all(ids.map(start))

  await using after = await openQueues()
  await transactions.readAll()
  recorder.flush()
  history.push(...timed.map(([, event]) => event))
  expect((await verdictOf(() => history)).explanations).toEqual([])

  const kept = before.flows.filter(({ addedMs }) => addedMs < pointMs)
  const results = await Promise.all(kept.map(({ id }) => after.second.waitUntilFinished(id)))
  expect(results).toEqual(kept.map(({ n }) => 2 * n))
  const finished = kept.filter(({ finishedMs = pointMs }) => finishedMs < pointMs)
  expect(finished.filter(({ n }) => after.runs.has(n))).toEqual([])
  // No half of a flow is left, also of those that were being added at the point.
  const surplus = async () => {
    const [a, b] = await Promise.all(
      [after.first, after.second].map(each => each.getJobs({ limit: 1_000 })),
    )
    const isOver = [a, b].every(page => page?.jobs.every(({ state }) => state === 'completed'))
    return isOver ? Number(a?.jobs.length) - Number(b?.jobs.length) : undefined
  }
  await expect.poll(surplus, soon).toBe(0)
  const health = await klamm('cluster', 'health', '--wait', '-b', brokers.join(), '--timeout', '90')
  expect(health.code, health.out).toBe(0)
}, 400_000)
