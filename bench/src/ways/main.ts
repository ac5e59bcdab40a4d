// `npm run bench -- ways`: what producing and consuming cost for each way of running three brokers,
// on each Node, beside a release and Apache Kafka. The options are listed in bench/README.md.

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { measureSystems } from '../against/measure.ts'
import type { Run } from '../against/metrics.ts'
import { fixedSteps } from '../against/session.ts'
import type { Timing } from '../against/steady-state.ts'
import { kafka } from '../against/systems/kafka.ts'
import { klamm } from '../against/systems/klamm.ts'
import type { System } from '../against/systems/system.ts'
import { type Choice, choicesOf, systemOf } from '../against/systems/ways.ts'
import { thisMachine } from '../report.ts'
import { tracingEnv } from './collections.ts'
import { loads, rowsOf } from './rows.ts'
import { tableOf } from './table.ts'

const { values } = parseArgs({
  options: {
    systems: { type: 'string', default: 'klamm:all,release,kafka' },
    checkout: { type: 'string' },
    node: { type: 'string', multiple: true, default: [process.execPath] },
    'other-node': { type: 'string' },
    loads: { type: 'string', default: loads.join() },
    batch: { type: 'string', default: '131072' },
    tls: { type: 'boolean', default: false },
    perf: { type: 'boolean', default: false },
    together: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '2' },
    'warm-up': { type: 'string', default: '24' },
    'kafka-warm-up': { type: 'string', default: '180' },
    duration: { type: 'string', default: '12' },
    port: { type: 'string', default: '21000' },
    out: { type: 'string' },
  },
})

const names = values.systems.split(',')
if (values.together && names.includes(kafka.name))
  fail('--together cannot include kafka, which needs a longer warm-up; set --systems')
const choices = attempt(() =>
  choicesOf(
    names.filter(name => name !== kafka.name),
    values.checkout,
  ),
)
const nodes = new Map(values.node.map(nodeOf))
const otherNodes = values['other-node'] ? new Map([nodeOf(values['other-node'])]) : nodes
const chosenLoads = loads.filter(load => values.loads.split(',').includes(load))
if (chosenLoads.length !== values.loads.split(',').length)
  fail(`--loads takes some of ${loads.join()}; got '${values.loads}'`)
const rows = [...new Set(values.batch.split(','))].flatMap(text =>
  rowsOf({
    loads: chosenLoads,
    batchBytes: integerOf('batch', 1, text),
    hasTls: values.tls,
    hasPerf: values.perf,
  }),
)
const stepMs = (1_000 * integerOf('duration', 1)) / fixedSteps
const timings = { kafka: timingOf('kafka-warm-up'), klamm: timingOf('warm-up') }
const settings = { rounds: integerOf('rounds', 1), minPort: integerOf('port', 1_024) }

// An interrupt must not leave brokers running.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))
const versions: string[] = []
// The load generators are Kafka's, whatever is measured.
for (const build of new Set([...choices.map(each => each.build), kafka]))
  versions.push(`${build.name}: ${await build.install()}`)

const entrants = choices.flatMap(choice =>
  [...(choice.build === klamm ? nodes : otherNodes)].map(([version, node]) => ({
    ...choice,
    system: onNode(choice, version, node),
  })),
)
const systems = [
  ...entrants.map(({ system }) => system),
  ...(names.includes(kafka.name) ? [kafka] : []),
]
const run: Run = { results: [], warmUps: [] }
await measureSystems({
  ...{ ...settings, systems, rows, run, endMs: Number.POSITIVE_INFINITY },
  isTogether: values.together,
  timingOf: system => (system === kafka ? timings.kafka : timings.klamm),
})

const bases = new Map(systems.includes(kafka) ? [[kafka.name, [kafka.name]]] : [])
for (const [build, own] of Map.groupBy(entrants, each => each.build)) {
  if (build !== klamm)
    bases.set(
      `best of ${build.name}`,
      own.map(({ system }) => system.name),
    )
}
console.log(`\n${versions.join(', ')}; ${thisMachine()}\n\n${tableOf(run.results, bases)}`)
if (values.out !== undefined)
  writeFileSync(values.out, `${JSON.stringify({ versions, results: run.results }, null, 2)}\n`)
// A row that hung may have left a client that still retries.
process.exit()

function onNode(choice: Choice, version: string, file: string): System {
  const system = systemOf(choice)
  return {
    ...system,
    name: `${choice.build.name}-${choice.way}-${version}`,
    async plan(...given) {
      const plan = await system.plan(...given)
      return { ...plan, commands: plan.commands.map(each => ({ ...each, file, env: tracingEnv })) }
    },
  }
}

/** Brokers run in another directory, so the path is made absolute. */
function nodeOf(given: string): [version: string, path: string] {
  const path = given.includes('/') ? resolve(given) : given
  return [attempt(() => execFileSync(path, ['--version'], { encoding: 'utf8' }).trim()), path]
}

/** Consuming runs less code, and gets half the warm-up. */
function timingOf(flag: 'warm-up' | 'kafka-warm-up'): Timing {
  const steps = Math.ceil((1_000 * integerOf(flag, 0)) / stepMs)
  const loadWarmUpSteps = Math.ceil(steps / 2)
  return { stepMs, minWarmUpSteps: steps, maxWarmUpSteps: steps + fixedSteps, loadWarmUpSteps }
}

function integerOf(
  flag: 'batch' | 'rounds' | 'warm-up' | 'kafka-warm-up' | 'duration' | 'port',
  min: number,
  text = values[flag],
): number {
  if (/^\d+$/.test(text) && Number(text) >= min) return Number(text)
  return fail(`--${flag} must be an integer of at least ${min}; got '${text}'`)
}

function attempt<T>(work: () => T): T {
  try {
    return work()
  } catch (error) {
    return fail((error as Error).message)
  }
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}
