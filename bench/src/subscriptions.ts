// A subscription beside a plain queue, on three broker processes: throughput, latency, the pause
// after a kill, memory while catching up, and idle CPU time. Needs Linux.
//
//   npm run bench -- subscriptions [--quick] [throughput|latency|kill|memory|idle …]

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { defineQueue, defineTopic, typed } from '@klamm/client/queue'
import { type Cluster, startCluster } from '@klamm/cluster'
import { anonymousMbOf, cpuSecondsOf } from './processes.ts'
import { markdownTable, thisMachine } from './report.ts'
import { interleave } from './rounds.ts'

const { values, positionals } = parseArgs({
  options: { quick: { type: 'boolean', default: false } },
  allowPositionals: true,
})
const plan = values.quick
  ? { rounds: 3, bulk: 10_000, singles: 50, backlog: 10_000, idleMs: 5_000, kills: 1 }
  : { rounds: 7, bulk: 30_000, singles: 300, backlog: 100_000, idleMs: 45_000, kills: 3 }
const perCall = 500
const concurrency = 100

interface Order {
  readonly sentMs: number
  readonly text: string
}

type Kind = 'subscription' | 'queue'
type Subject = ReturnType<typeof subjectOf>
type Row = readonly [figure: string, own: number, other: number, target: string]

const kinds: readonly Kind[] = ['subscription', 'queue']
let subjectCount = 0

/** With `keys`, the queue is ordered. */
function subjectOf(client: ReturnType<Cluster['client']>, kind: Kind, keys = 0) {
  const name = `orders${++subjectCount}`
  const data = typed<Order>()
  const topic = defineTopic(name, { client, events: { placed: data }, partitions: 3 })
  const queue = defineQueue(name, { client, jobs: { placed: { data } }, ordered: keys > 0 })
  const seen = { count: 0, delayMs: 0, maxDelayMs: 0 }
  let sent = 0
  let onDrained = (): void => {}
  const placed = (job: { readonly data: Order }): void => {
    seen.delayMs = performance.now() - job.data.sentMs
    seen.maxDelayMs = Math.max(seen.maxDelayMs, seen.delayMs)
    if (++seen.count >= sent) onDrained()
  }
  return {
    seen,
    work: () =>
      kind === 'queue'
        ? queue.worker({ placed }, { concurrency })
        : topic.subscribe('billing', { placed }, { concurrency, from: 'start' }),
    async send(count: number): Promise<void> {
      for (let left = count; left > 0; left -= perCall) {
        const events = Array.from({ length: Math.min(left, perCall) }, (_, i) => ({
          name: 'placed' as const,
          data: { sentMs: performance.now(), text: 'x'.repeat(70) },
          key: keys > 0 ? `k${(sent + i) % keys}` : undefined,
        }))
        sent += events.length
        if (kind === 'subscription') await topic.publishBulk(events)
        else await queue.addBulk(events.map(({ key, ...job }) => ({ ...job, opts: { key } })))
      }
    },
    drained: () =>
      new Promise<void>(resolve => {
        onDrained = resolve
        if (seen.count >= sent) resolve()
      }),
  }
}

async function withCluster<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'klamm-subscriptions-'))
  try {
    await using cluster = await startCluster({ mode: 'process', dataDirectory, logLevel: 'error' })
    await cluster.ready()
    return await work(cluster)
  } finally {
    rmSync(dataDirectory, { recursive: true })
  }
}

function median(all: readonly number[]): number {
  return all.toSorted((a, b) => a - b)[all.length >> 1] ?? Number.NaN
}

/** The median of each subject's rounds. */
async function compare(subjects: Subject[], round: (subject: Subject) => Promise<number>) {
  for (const each of subjects) await each.work()
  return (await interleave(subjects, { rounds: plan.rounds, warmUpRounds: 1 }, round)).map(median)
}

async function throughput(cluster: Cluster): Promise<Row[]> {
  const client = cluster.client()
  const subjects = [0, 10_000].flatMap(keys => kinds.map(kind => subjectOf(client, kind, keys)))
  const [own = 0, plain = 0, keyed = 0, ordered = 0] = await compare(subjects, async subject => {
    const startMs = performance.now()
    await subject.send(plan.bulk)
    await subject.drained()
    return (1_000 * plan.bulk) / (performance.now() - startMs)
  })
  return [
    ['published and handled per second', own, plain, 'at least 0.5'],
    ['with 10,000 keys, beside the plain queue', keyed, plain, 'at least 0.5'],
    ['with 10,000 keys, beside an ordered queue', keyed, ordered, ''],
  ]
}

async function latency(cluster: Cluster): Promise<Row[]> {
  const subjects = kinds.map(kind => subjectOf(cluster.client(), kind))
  const [own = 0, plain = 0] = await compare(subjects, async subject => {
    const delays: number[] = []
    for (let i = 0; i < plan.singles; i++) {
      await Promise.all([subject.send(1), subject.drained()])
      delays.push(subject.seen.delayMs)
      await sleep(10)
    }
    return median(delays)
  })
  return [['p50 from publish to handler, ms', own, plain, 'at most 3']]
}

/** Each broker leads a partition of the topic, and one of them the queue. */
async function kill(cluster: Cluster): Promise<Row[]> {
  const subjects = kinds.map(kind => subjectOf(cluster.client({ logger: 'error' }), kind, 1_000))
  for (const each of subjects) await each.work()
  const trickle = async (subject: Subject): Promise<void> => {
    for (let i = 0; i < 100; i++) await Promise.all([subject.send(6), sleep(20)])
    await subject.drained()
  }
  for (const id of cluster.brokerIds.slice(0, plan.kills)) {
    await Promise.all([...subjects.map(trickle), sleep(1_000).then(() => cluster.kill(id))])
    await cluster.restart(id)
    await cluster.ready()
    await sleep(3_000)
  }
  const [own = 0, plain = 0] = subjects.map(({ seen }) => seen.maxDelayMs)
  return [['longest delay across kills of brokers, ms', own, plain, 'at most 5,000 ms']]
}

/** The first catch-up only lets the heaps and caches grow to their working size. */
async function memory(cluster: Cluster): Promise<Row[]> {
  const peaks: number[] = []
  for (const count of [plan.backlog, plan.backlog, 10 * plan.backlog]) {
    const subject = subjectOf(cluster.client(), 'subscription', 10_000)
    await subject.send(count)
    const worker = await subject.work()
    let peak = 0
    for (; subject.seen.count < count; await sleep(200))
      peak = Math.max(peak, anonymousMbOf([process.pid]))
    peaks.push(peak)
    await worker.close()
  }
  const figure = `peak MB of all processes, catching up on ${10 * plan.backlog} and ${plan.backlog}`
  return [[figure, peaks[2] ?? 0, peaks[1] ?? 0, 'about 1']]
}

async function idlePercent(cluster: Cluster, kind: Kind): Promise<number> {
  const client = cluster.client()
  for (let i = 0; i < 30; i++) {
    const subject = subjectOf(client, kind)
    await subject.work()
    await subject.send(1)
  }
  await sleep(plan.idleMs)
  const before = cpuSecondsOf([process.pid])
  await sleep(plan.idleMs)
  return (100_000 * (cpuSecondsOf([process.pid]) - before)) / plan.idleMs
}

const loads: Readonly<Record<string, () => Promise<Row[]>>> = {
  throughput: () => withCluster(throughput),
  latency: () => withCluster(latency),
  kill: () => withCluster(kill),
  memory: () => withCluster(memory),
  async idle() {
    const own = await withCluster(cluster => idlePercent(cluster, 'subscription'))
    const plain = await withCluster(cluster => idlePercent(cluster, 'queue'))
    return [['CPU of all processes with 30 idle ones, % of a core', own, plain, 'at most 2']]
  },
}

const rows: string[][] = []
for (const name of positionals.length > 0 ? positionals : Object.keys(loads)) {
  const load = loads[name]
  if (load === undefined)
    throw new Error(`a load must be one of ${Object.keys(loads)}, got ${name}`)
  for (const [figure, own, other, target] of await load()) {
    const texts = [own, other, own / other].map(each => `${Number(each.toPrecision(3))}`)
    rows.push([figure, ...texts, target])
    console.error(`${figure}: ${texts.join(', ')}`)
  }
}
console.log(`${thisMachine()}\n`)
console.log(markdownTable(['figure', 'subscription', 'compared with', 'ratio', 'target'], rows))
