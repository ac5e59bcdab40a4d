// What state per key costs: the rate of jobs with and without it, the rate of one busy key, and the
// broker's heap by the number of keys. The broker is a process of its own that flushes. Linux only.
//
//   npm run bench -- state [--quick]

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { json, Kafka, type Queue } from '@klamm/client'
import { markdownTable, ratiosOf, spreadOf, spreadText, thisMachine } from './report.ts'
import { interleave } from './rounds.ts'
import type { BrokerUse } from './schedule-broker-main.ts'

const { quick } = parseArgs({ options: { quick: { type: 'boolean' } } }).values
const [rounds, jobs, mostKeys] = quick ? [3, 10_000, 100_000] : [9, 50_000, 1_000_000]
const directory = mkdtempSync(join(tmpdir(), 'klamm-state-'))
const main = new URL('schedule-broker-main.ts', import.meta.url)
const broker = fork(main, [directory], { execArgv: ['--expose-gc'] })

async function add(queue: Queue, count: number, keyOf: (i: number) => string): Promise<void> {
  for (let first = 0; first < count; first += 1_000) {
    const job = (_: unknown, i: number) => ({ name: 'a', data: 1, opts: { key: keyOf(first + i) } })
    await queue.addBulk(Array.from({ length: 1_000 }, job))
  }
}

/** Runs the waiting jobs, and resolves with their rate per second. */
async function work(queue: Queue, count: number, usesState: boolean): Promise<number> {
  const done = Promise.withResolvers<void>()
  let left = count
  const startMs = performance.now()
  await using worker = queue.worker(
    usesState ? (_, { state }) => state.set(Number(state.value ?? 0) + 1) : () => {},
    { concurrency: 500 },
  )
  worker.on('completed', () => --left === 0 && done.resolve()).on('error', done.reject)
  await done.promise
  return (1_000 * count) / (performance.now() - startMs)
}

async function measureRates(kafka: Kafka): Promise<void> {
  await using plain = await kafka.queue('plain', { ordered: true, history: { count: 1_000 } })
  await using counts = await kafka.queue('counts', { state: json(), history: { count: 1_000 } })
  const drain = (queue: Queue, keyOf: (i: number) => string) => async () => {
    await add(queue, jobs, keyOf)
    return await work(queue, jobs, queue === counts)
  }
  const awaitedAdds = async (): Promise<number> => {
    const startMs = performance.now()
    for (let i = 0; i < jobs / 20; i++) await plain.add('a', 1, { key: 'hot' })
    const rate = (1_000 * (jobs / 20)) / (performance.now() - startMs)
    await plain.drain()
    return rate
  }
  // No key has a second job, so that state gains nothing from claims that carry several.
  const subjects = [
    drain(counts, String),
    drain(plain, String),
    drain(counts, () => 'hot'),
    awaitedAdds,
  ]
  const rates = await interleave(subjects, { rounds, warmUpRounds: 1 }, run => run())
  const row = (title: string, target: string, a: number[] = [], b: number[] = []) => [
    title,
    ...[a, b, ratiosOf(a, b)].map(figures => spreadText(spreadOf(figures))),
    target,
  ]
  console.log(`${thisMachine()}\nJobs per second, ${rounds} rounds: median (range)\n`)
  const rows = [
    row(`${jobs} keys, against an ordered queue without state`, '0.8', rates[0], rates[1]),
    row('one key, against awaited adds', '5', rates[2], rates[3]),
  ]
  console.log(markdownTable(['load', 'with state', 'the other', 'ratio', 'target'], rows))
}

async function measureHeap(kafka: Kafka): Promise<void> {
  await using queue = await kafka.queue('keys', { state: json(), history: { count: 0 } })
  const rows: string[][] = []
  for (let first = 0; first < mostKeys; first += 10_000) {
    await add(queue, 10_000, i => `key-${first + i}`)
    await work(queue, 10_000, true)
    if (first > 0 && first + 10_000 < mostKeys) continue
    broker.send('memory')
    const [{ heapBytes, bufferBytes }] = (await once(broker, 'message')) as [BrokerUse]
    const sizes = [heapBytes, bufferBytes].map(bytes => `${(bytes / 1e6).toFixed(1)} MB`)
    rows.push([`${(await queue.getSummary()).states}`, ...sizes])
  }
  console.log(`\n${markdownTable(['keys with state', "the broker's heap", 'its buffers'], rows)}`)
}

try {
  const [brokers] = await once(broker, 'message')
  const kafka = new Kafka({ brokers, logger: 'error' })
  await measureRates(kafka)
  await measureHeap(kafka)
} finally {
  broker.kill('SIGKILL')
  await once(broker, 'exit')
  rmSync(directory, { recursive: true })
}
