// `npm run bench -- cold-reads`: what reading old records costs the other requests, from the page
// cache, the disk and a model of a cloud volume. See the README.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { kafka } from '../against/systems/kafka.ts'
import type { System } from '../against/systems/system.ts'
import { type Choice, choicesOf, systemOf } from '../against/systems/ways.ts'
import { type Line, saveComparison } from '../comparison.ts'
import { commandOf, thisMachine } from '../report.ts'
import { Brokers } from './brokers.ts'
import { fillPartitions, partitionsTurn } from './partitions.ts'
import { recovers } from './recovery.ts'
import { Service, serviceWorks } from './service.ts'
import type { Settings } from './site.ts'
import { fillTopics, replayTurn, storedTopics, topicWorks, warmUp } from './topics.ts'
import { linesOf, type Row, type Turn, tableOf, turnText } from './turn.ts'
import { type Source, sources, Volume } from './volume.ts'

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'klamm,kafka' },
    checkout: { type: 'string' },
    rows: { type: 'string', default: [...topicWorks, 'partitions', ...serviceWorks].join() },
    from: { type: 'string', default: sources.join() },
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    'fill-speed': { type: 'string', default: '1' },
    wait: { type: 'string', default: '0' },
    'warm-up': { type: 'string', default: '45' },
    out: { type: 'string' },
    data: { type: 'string' },
    'node-flag': { type: 'string', multiple: true, default: [] },
  },
})
const names = values.systems.split(',')
const choices = chosenKlamms()
const others = names.includes(kafka.name) ? [kafka] : []
/** A single way has its build's name, under which its results are published. */
const klamms = choices.map(each =>
  choices.length > 1 ? systemOf(each) : { ...systemOf(each), name: each.build.name },
)
const systems = [...klamms, ...others]
const builds = [...new Set(choices.map(({ build }) => build))]
const works = listOf('rows', [...topicWorks, 'partitions', ...serviceWorks, 'recovery'])
const topics = topicWorks.filter(work => works.includes(work))
const hasReplays = topics.length > 0 || works.includes('partitions')
const ofService = serviceWorks.filter(work => works.includes(work))
const from = listOf('from', sources)
/** The service has no rows for the plain disk, unless nothing else is asked for. */
const serviceFrom = from.length === 1 ? from : from.filter(source => source !== 'disk')
const [rounds, waitSeconds] = [numberOf('rounds', 1, 100), numberOf('wait', 0, 3_600)]
const warmUpMs = 1_000 * numberOf('warm-up', 0, 3_600)
const sizes = { scale: numberOf('scale', 0.02, 100), fillSpeed: numberOf('fill-speed', 0.1, 20) }
if (builds.length === 0 && !hasReplays) fail(`Kafka has only the rows ${topicWorks},partitions`)

const temporary = mkdtempSync(join(tmpdir(), 'klamm-bench-cold-reads-'))
process.once('exit', () => rmSync(temporary, { recursive: true, force: true, maxRetries: 3 }))
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))
const settings: Settings = {
  ...sizes,
  root: resolve(values.data ?? temporary),
  isKept: values.data !== undefined,
  nodeFlags: values['node-flag'],
  volume: Volume.build(temporary),
}

console.log(`\`${commandOf('cold-reads', values.data)}\` on ${thisMachine()}\n`)
const versions: string[] = []
for (const system of hasReplays ? [...builds, ...others] : builds)
  versions.push(await system.install())
console.log(`${versions.join(', ')}\n`)

const lines: Line[] = []
const base = { system: systems.at(-1)?.name ?? '' }
if (topics.length > 0) {
  const rows = await measure(systems, topics, from, async (system, stack) => {
    const brokers = stack.use(await Brokers.start(system, settings))
    await fillTopics(brokers)
    return {
      warmUp: () => warmUp(brokers, storedTopics, warmUpMs),
      turn: (...row) => replayTurn(brokers, ...row),
    }
  })
  lines.push(...linesOf(rows))
  console.log(tableOf(rows, base))
}
if (works.includes('partitions')) {
  const rows = await measure(systems, ['partitions'], from, async (system, stack) => {
    const brokers = stack.use(await Brokers.start(system, settings, 'partitions'))
    await fillPartitions(brokers)
    return {
      warmUp: () => warmUp(brokers, ['partitions'], warmUpMs),
      turn: (_work, source) => partitionsTurn(brokers, source),
    }
  })
  lines.push(...linesOf(rows))
  console.log(tableOf(rows, base))
}
if (ofService.length > 0 && builds.length > 0) {
  const rows = await measure(builds, ofService, serviceFrom, async (system, stack) => {
    const service = stack.use(await Service.of(system, settings))
    await service.fill()
    return service
  })
  lines.push(...linesOf(rows))
  console.log(tableOf(rows, { source: 'cached' }))
}
if (values.out !== undefined) saveComparison(values.out, { versions, lines })
for (const system of works.includes('recovery') ? builds : []) {
  await using brokers = await Brokers.start(system, settings)
  await fillTopics(brokers)
  await sleep(1_000 * waitSeconds)
  console.log(`Recovery of ${system.name}:\n`)
  if (!(await recovers(brokers))) process.exitCode = 1
}

interface Subject<Work> {
  warmUp(): Promise<void>
  turn(work: Work, source: Source): Promise<Turn>
}

/** All systems stay up, and take turns at each row. */
async function measure<Work extends string>(
  entrants: readonly System[],
  chosen: readonly Work[],
  chosenSources: readonly Source[],
  open: (system: System, stack: AsyncDisposableStack) => Promise<Subject<Work>>,
): Promise<Row[]> {
  await using stack = new AsyncDisposableStack()
  const subjects: { system: string; subject: Subject<Work> }[] = []
  for (const each of entrants)
    subjects.push({ system: each.name, subject: await open(each, stack) })
  await sleep(1_000 * waitSeconds)
  for (const { subject } of subjects) await subject.warmUp()
  const groups = chosenSources.flatMap(source =>
    chosen.map(work => subjects.map(each => ({ ...each, work, source, turns: [] as Turn[] }))),
  )
  for (let round = 0; round < rounds; round++) {
    for (const row of groups.flatMap(group => (round % 2 === 0 ? group : group.toReversed()))) {
      const turn = await row.subject.turn(row.work, row.source)
      row.turns.push(turn)
      console.error(turnText(row, turn))
    }
  }
  return chosen.flatMap(work => groups.flat().filter(row => row.work === work))
}

function chosenKlamms(): Choice[] {
  try {
    const own = names.filter(name => name !== kafka.name)
    return choicesOf(own, values.checkout)
  } catch (error) {
    return fail((error as Error).message)
  }
}

function listOf<const Name extends string>(flag: 'rows' | 'from', names: readonly Name[]): Name[] {
  const given = values[flag].split(',')
  const unknown = given.find(name => !names.includes(name as Name))
  if (unknown !== undefined) fail(`--${flag} takes some of ${names.join()}; got '${unknown}'`)
  return names.filter(name => given.includes(name))
}

function numberOf(
  flag: 'rounds' | 'scale' | 'fill-speed' | 'wait' | 'warm-up',
  min: number,
  max: number,
): number {
  const value = Number(values[flag])
  if (value >= min && value <= max) return value
  return fail(`--${flag} must be a number from ${min} to ${max}; got '${values[flag]}'`)
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}
