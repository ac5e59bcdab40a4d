// `npm run bench -- calm`: the memory of a calm service with short retentions. It prints each
// sample, and exits with 1 unless memory reaches a plateau. See the README.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { klamm } from '../../against/systems/klamm.ts'
import { anonymousMbOf } from '../../processes.ts'
import { commandOf, markdownTable, thisMachine } from '../../report.ts'
import { bundleClient } from '../entrants.ts'
import { minMinutes, plateauOf } from './plateau.ts'
import { firstInstances, Service } from './service.ts'

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    rate: { type: 'string', default: '30' },
    'default-young-generation': { type: 'boolean', default: false },
    out: { type: 'string' },
  },
})
for (const name of ['minutes', 'rate'] as const) {
  if (/^[1-9]\d*$/.test(values[name])) continue
  console.error(`--${name} must be a positive integer; got '${values[name]}'`)
  process.exit(2)
}
const [minutes, rate] = [Number(values.minutes), Number(values.rate)]
const keepMs = 60_000
const sampleCount = Math.max(6, minutes)
/** The growth that counts as flat, in MB a minute for all instances together. */
const limits = { 'anonymous memory': 0.5, "brokers' heaps": 0.1, "applications' heaps": 0.1 }
const heads = [
  'minute',
  ...Object.keys(limits).map(title => `${title}, MB`),
  ...["applications' young generations, MB", 'disk, MB', 'completed', "restore point's age, s"],
]

if (values.out !== undefined) mkdirSync(values.out, { recursive: true })
const version = await klamm.install()
await bundleClient(klamm)
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))
// Otherwise V8 doubles an application's young generation at any time within the hour, and keeps the
// pages when it shrinks again. That is bounded, but would hide a leak or look like one.
if (!values['default-young-generation']) {
  process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --max-semi-space-size=8`
}
await using service = await Service.of(klamm)
const backup = join(service.site.directory, 'backup')
mkdirSync(backup, { recursive: true })
await service.start(firstInstances, {
  backup: { url: pathToFileURL(backup).href, retentionMs: keepMs },
  config: { 'log.retention.check.interval.ms': keepMs / 4, 'log.roll.ms': keepMs },
})
for (const index of firstInstances) {
  await service.call(index, 'startCalm', rate / firstInstances.length, keepMs)
}

const rows: number[][] = []
const cellsOf = (row: readonly number[]): string[] => row.map(n => `${Number(n.toFixed(1))}`)
console.error(heads.join(' | '))
const startMs = performance.now()
for (let i = 1; i <= sampleCount; i++) {
  const minute = (i * minutes) / sampleCount
  await sleep(Math.max(0, startMs + 60_000 * minute - performance.now()))
  const row = [minute, ...(await sample())]
  rows.push(row)
  console.error(cellsOf(row).join(' | '))
}
const problems = await finish()

const verdicts = Object.entries(limits).map(([title, limit], i) => {
  const samples = rows.map(row => row[i + 1] ?? Number.NaN)
  const { before, after, mbPerMinute, verdict } = plateauOf(samples, minutes, limit)
  if (verdict !== 'flat' || problems.length > 0) process.exitCode = 1
  return [title, ...cellsOf([before, after]), mbPerMinute.toFixed(2), `${limit}`, verdict]
})
const page = [
  '# Results of the calm service',
  `${version}, Node ${process.version}; ${thisMachine()}. [Method](README.md#checks-for-regressions).`,
  `    ${commandOf('calm', undefined)}`,
  ...problems.map(problem => `**${problem}**`),
  markdownTable(['MB', 'second third', 'last third', 'a minute', 'limit', 'verdict'], verdicts),
  markdownTable(heads, rows.map(cellsOf)),
].join('\n\n')
console.log(page)
if (values.out !== undefined) writeFileSync(join(values.out, 'RESULTS-calm.md'), `${page}\n`)

async function sample(): Promise<number[]> {
  // Before the collections, which a real service does not get.
  const anonymousMb = anonymousMbOf(service.pids)
  let [brokersMb, applicationsMb, youngsMb] = [0, 0, 0]
  for (const index of firstInstances) {
    // This also drops the durations, which would be a leak of the benchmark's own.
    await service.call(index, 'take', 'add')
    const { brokerMb, applicationMb, youngMb } = await service.call(index, 'heaps')
    brokersMb += brokerMb
    applicationsMb += applicationMb
    youngsMb += youngMb
  }
  const rest = [service.site.diskMb, await total('completed'), await service.call(0, 'backupAge')]
  return [anonymousMb, brokersMb, applicationsMb, youngsMb, ...rest]
}

async function total(name: 'expected' | 'completed'): Promise<number> {
  const all = await Promise.all(firstInstances.map(index => service.call(index, 'calmCount', name)))
  return all.reduce((sum, count) => sum + count, 0)
}

/** Returns why the run shows no plateau: a service that has stopped working has flat memory too. */
async function finish(): Promise<string[]> {
  for (const index of firstInstances) await service.call(index, 'stop')
  const expected = await total('expected')
  for (let i = 0; i < 30 && (await total('completed')) < expected; i++) await sleep(1_000)
  const [completed, age] = [await total('completed'), await service.call(0, 'backupAge')]
  return [
    completed < expected && `Only ${completed} of ${expected} jobs and events were completed.`,
    1_000 * age > keepMs && `The newest restore point was ${Math.round(age)} s old.`,
    minutes < minMinutes && `A verdict needs a run of at least ${minMinutes} minutes.`,
  ].filter(problem => problem !== false)
}
