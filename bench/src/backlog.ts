// What a backlog and idle queues cost a broker. It runs in a process of its own. Linux only.
//
//   npm run bench -- backlog [--jobs 10000000] [--queues 1000]

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { Kafka, type Queue } from '@klamm/client'
import type { BrokerUse, Question } from './backlog-broker-main.ts'
import { medianOf } from './report.ts'

const groups = 10_000
const text = 'x'.repeat(80)
const mb = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`

class Site implements AsyncDisposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'klamm-backlog-'))
  kafka!: Kafka
  #child!: ChildProcess

  async start(): Promise<void> {
    const main = new URL('backlog-broker-main.ts', import.meta.url)
    this.#child = fork(main, [this.directory], { execArgv: ['--expose-gc'] })
    const [brokers] = await once(this.#child, 'message')
    this.kafka = new Kafka({ brokers, logger: 'error' })
  }

  async use(kind: Question): Promise<BrokerUse> {
    this.#child.send(kind)
    return (await once(this.#child, 'message'))[0]
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await once(this.#child, 'exit')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
    rmSync(this.directory, { recursive: true })
  }
}

async function medianMs(run: (i: number) => Promise<unknown>): Promise<string> {
  const times: number[] = []
  for (let i = 0; i < 400; i++) {
    const startMs = performance.now()
    await run(i)
    times.push(performance.now() - startMs)
  }
  return `${medianOf(times.slice(200)).toFixed(2)} ms`
}

/** Adds jobs with the numbers in [from, to), and keeps one id of each call. */
async function fill(queue: Queue, from: number, to: number, ids: string[]): Promise<void> {
  for (let next = from; next < to; next += 1_000) {
    const jobs = Array.from({ length: 1_000 }, (_, i) => {
      const opts = { group: `tenant-${Math.floor((next + i) / 10) % groups}` }
      return { name: 'job', data: { n: next + i, text }, opts }
    })
    ids.push((await queue.addBulk(jobs))[0]?.id ?? '')
  }
}

async function measureBacklog(sizes: readonly number[]): Promise<void> {
  await using site = new Site()
  await site.start()
  let queue: Queue = await site.kafka.queue('q')
  const ids: string[] = []
  console.log(
    '| waiting jobs | heap | buffers | disk | `getJob` | counts | restart after SIGKILL |',
  )
  console.log('| --- | --- | --- | --- | --- | --- | --- |')
  for (const [i, size] of sizes.entries()) {
    await fill(queue, sizes[i - 1] ?? 0, size, ids)
    const find = await medianMs(n => queue.getJob(ids[(n * 7_919) % ids.length] ?? ''))
    const count = await medianMs(() => queue.getJobCounts())
    const { heapBytes, bufferBytes } = await site.use('memory')
    const files = globSync(join(site.directory, '**/data.mdb'))
    const disk = files.reduce((sum, file) => sum + statSync(file).blocks * 512, 0)
    await queue.close()
    await site.kill()
    const startMs = performance.now()
    await site.start()
    queue = await site.kafka.queue('q', { create: false })
    const { waiting } = await queue.getJobCounts()
    if (waiting !== size) throw new Error(`${size} jobs were added, but ${waiting} are waiting`)
    const restart = `${((performance.now() - startMs) / 1_000).toFixed(1)} s`
    const bytes = [heapBytes, bufferBytes, disk].map(mb)
    console.log(`| ${[size, ...bytes, find, count, restart].join(' | ')} |`)
  }
  await queue.close()
}

async function measureIdle(count: number): Promise<void> {
  await using site = new Site()
  await site.start()
  const open = async (name: string): Promise<void> => {
    const queue = await site.kafka.queue(name)
    await queue.worker(async () => undefined).waitUntilReady()
  }
  const heaps = async (): Promise<number[]> => {
    globalThis.gc?.()
    const { heapBytes, bufferBytes } = await site.use('memory')
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return [heapBytes + bufferBytes, heapUsed + arrayBuffers]
  }
  await open('first')
  const before = await heaps()
  for (let i = 0; i < count; i += 20) {
    await Promise.all(Array.from({ length: 20 }, (_, k) => open(`q${i + k}`)))
  }
  await sleep(10_000)
  const [broker, client] = (await heaps()).map((bytes, i) => (bytes - (before[i] ?? 0)) / count)
  await sleep(5_000)
  const [start, ownStart] = [await site.use('cpu'), process.cpuUsage()]
  await sleep(30_000)
  const { user, system } = process.cpuUsage(ownStart)
  const { cpuSeconds, descriptors } = await site.use('cpu')
  const percent = (seconds: number): string => `${(seconds / 0.3).toFixed(1)} %`
  const kb = (bytes = 0): string => `${Math.round(bytes / 1_000)} KB`
  console.log(
    `\n${count} idle queues with a worker each: ${percent(cpuSeconds - start.cpuSeconds)} of a ` +
      `core in the broker and ${percent((user + system) / 1e6)} in the client; ${kb(broker)} and ` +
      `${kb(client)} of heap and buffers each; ${descriptors} descriptors in the broker`,
  )
}

const { values } = parseArgs({
  options: {
    jobs: { type: 'string', default: '10000000' },
    queues: { type: 'string', default: '1000' },
  },
})
setFlagsFromString('--expose-gc')
globalThis.gc = runInNewContext('gc')
if (Number(values.jobs) > 100_000) await measureBacklog([100_000, Number(values.jobs)])
if (Number(values.queues) > 0) await measureIdle(Number(values.queues))
process.exit()
