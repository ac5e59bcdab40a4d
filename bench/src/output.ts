// Whether one core carries 1,000 jobs that each write 50 tokens a second, with a reader for each.
// The broker, the worker and the readers share this thread.
//
//   npm run bench -- output [--quick] [--jobs COUNT]

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { json } from '@klamm/client'
import { startCluster } from '@klamm/cluster'
import { markdownTable, thisMachine } from './report.ts'

const { values } = parseArgs({ options: { quick: { type: 'boolean' }, jobs: { type: 'string' } } })
const jobCount = Number(values.jobs ?? 1_000)
const [warmUpMs, measuredMs] = values.quick ? [4_000, 6_000] : [10_000, 30_000]
const tokenMs = 20

const dataDirectory = mkdtempSync(join(tmpdir(), 'klamm-output-'))
const cluster = await startCluster({ zones: 1, mode: 'inline', dataDirectory, logLevel: 'silent' })
await cluster.ready()
const options = { output: json<string>() }
const queue = await cluster.client().queue('answers', options)
const readers = await cluster.client().queue('answers', options)
const jobs = await queue.addBulk(Array.from({ length: jobCount }, () => ({ name: 'a', data: 0 })))

const startMs = performance.now()
/** Tokens are due at fixed times, so a writer that is held up shows as delay. */
const dueMs = (index: number): number => startMs + index * tokenMs
const count = (warmUpMs + measuredMs) / tokenMs
let next = Promise.withResolvers<void>()
const ticker = setInterval(() => {
  next.resolve()
  next = Promise.withResolvers()
}, tokenMs)
queue.worker(
  async job => {
    for (let i = 0; i < count; i++) {
      while (performance.now() < dueMs(i)) await next.promise
      await job.write(` t${i}`)
    }
  },
  { concurrency: jobCount },
)

const delays: number[] = []
const reading = jobs.map(async ({ id }) => {
  let index = 0
  for await (const { value } of readers.output(id)) {
    if (value !== ` t${index}`) throw new Error(`job ${id}: got${value} as token ${index}`)
    const isSampled = index * tokenMs >= warmUpMs && index % 7 === 0
    if (isSampled) delays.push(performance.now() - dueMs(index))
    index += 1
  }
  if (index !== count) throw new Error(`job ${id}: got ${index} of ${count} tokens`)
})
await sleep(warmUpMs)
const [cpuBefore, beforeMs] = [process.cpuUsage(), performance.now()]
await Promise.all(reading)
const { user, system } = process.cpuUsage(cpuBefore)
const cores = (user + system) / 1_000 / (performance.now() - beforeMs)
clearInterval(ticker)
await cluster.close()
rmSync(dataDirectory, { recursive: true })

delays.sort((a, b) => a - b)
const delayAt = (share: number): number => delays[Math.floor(share * (delays.length - 1))] ?? 0
const row = [jobCount, (jobCount * 1_000) / tokenMs, delayAt(0.5), delayAt(0.99)].map(Math.round)
const titles = ['outputs', 'tokens/s', 'median delay, ms', 'p99 delay, ms', 'cores']
console.log(`${thisMachine()}\n${measuredMs / 1_000} s; every reader got every token in order\n`)
console.log(markdownTable(titles, [[...row.map(String), cores.toFixed(2)]]))
