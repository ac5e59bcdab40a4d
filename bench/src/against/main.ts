// `npm run bench -- cluster`: runs the same loads on Klamm and on another system, alternately. The
// options are listed in bench/README.md.

import { execFileSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { saveComparison } from '../comparison.ts'
import { thisMachine } from '../report.ts'
import { measureSystems } from './measure.ts'
import type { Run } from './metrics.ts'
import { refusal, rows } from './rows.ts'
import { quick, type Timing, thorough } from './steady-state.ts'
import { findingsOf, summariesOf, summaryTable } from './summary.ts'
import { kafka } from './systems/kafka.ts'
import { klamm as build, klammIn } from './systems/klamm.ts'
import { nats } from './systems/nats.ts'
import { redis } from './systems/redis.ts'
import type { System } from './systems/system.ts'
import { systemOf, ways } from './systems/ways.ts'

const others: Readonly<Record<string, System>> = { kafka, nats, redis }

const { values } = parseArgs({
  options: {
    against: { type: 'string', default: 'kafka' },
    checkout: { type: 'string' },
    way: { type: 'string', default: 'broker' },
    rows: { type: 'string' },
    rounds: { type: 'string' },
    minutes: { type: 'string' },
    'warm-up': { type: 'string' },
    'klamm-warm-up': { type: 'string' },
    quick: { type: 'boolean', default: false },
    port: { type: 'string' },
    out: { type: 'string' },
  },
})

const way =
  ways.find(each => each === values.way) ??
  fail(`--way must be one of ${ways.join(', ')}; got '${values.way}'`)
const inWay = (of: System): System => ({ ...systemOf({ build: of, way }), name: of.name })
const klamm = inWay(build)

await measure()
// A row that hung may have left a client that still retries.
process.exit()

async function measure(): Promise<void> {
  const { against, checkout } = values
  const other = checkout === undefined ? others[against] : inWay(klammIn(checkout, 'checkout'))
  if (other === undefined) {
    fail(`--against must be one of ${Object.keys(others).join(', ')}; got '${against}'`)
  }
  const names = chosenRows(other)
  const rounds = positive('rounds') ?? (values.quick ? 1 : 2)
  const endMs = (positive('minutes') ?? Number.POSITIVE_INFINITY) * 60_000
  const settings = { rounds, endMs, timingOf, minPort: positive('port') ?? 21_000 }
  // Reports a wrong option before anything is installed.
  for (const system of [klamm, other]) timingOf(system)
  const versions = await installAll(other)
  const run: Run = { results: [], warmUps: [] }
  // An interrupt must not leave brokers running.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1))
  const chosen = rows.filter(({ name }) => names.includes(name))
  await measureSystems({ systems: [other, klamm], rows: chosen, run, ...settings })
  const table = summaryTable(summariesOf(run.results, other.name), other.name)
  console.log(`\n${versions.join(', ')}; ${thisMachine()}\n\n${table}`)
  const found = findingsOf(run, other.name)
  for (const caveat of found.caveats) console.log(caveat)
  if (values.out !== undefined) saveComparison(values.out, { versions, ...found })
}

function chosenRows(other: System): string[] {
  const known = rows.map(({ name }) => name)
  const optional = rows.filter(({ isOptional }) => isOptional).map(({ name }) => name)
  const names = values.rows?.split(',') ?? known.filter(name => !optional.includes(name))
  const unknown = names.find(name => !known.includes(name))
  if (unknown !== undefined) fail(`--rows must be among ${known.join(', ')}; got '${unknown}'`)
  return names.filter(name => {
    const row = rows.find(each => each.name === name)
    if (row?.endsBroker && way !== 'broker') {
      console.error(`${name} is measured only with --way broker`)
      return false
    }
    const reason = row && refusal(other, row)
    if (reason !== undefined) console.error(`${name} is not measured on ${other.name}: ${reason}`)
    return reason === undefined
  })
}

function timingOf(system: System): Timing {
  const usual = values.quick ? quick : thorough
  const fixedSeconds = positive('klamm-warm-up')
  if (fixedSeconds !== undefined && (system === klamm || system.name === 'checkout')) {
    const steps = Math.ceil((fixedSeconds * 1_000) / usual.stepMs)
    const loadWarmUpSteps = Math.min(usual.loadWarmUpSteps, Math.ceil(steps / 3))
    return { ...usual, minWarmUpSteps: steps, maxWarmUpSteps: steps, loadWarmUpSteps }
  }
  const seconds = positive('warm-up')
  if (seconds === undefined) return usual
  const minWarmUpSteps = Math.ceil((seconds * 1_000) / usual.stepMs)
  const maxWarmUpSteps = minWarmUpSteps + usual.maxWarmUpSteps - usual.minWarmUpSteps
  return { ...usual, minWarmUpSteps, maxWarmUpSteps }
}

/** Resolves with the versions. The load generators are needed whatever Klamm is compared with. */
async function installAll(other: System): Promise<string[]> {
  const versions = [await install(klamm), await install(other), `Node ${process.version}`]
  if (other !== kafka) await install(kafka)
  try {
    const printed = execFileSync('kcat', ['-V'], { encoding: 'utf8' })
    return [...versions, ...(/librdkafka [\d.]+/.exec(printed) ?? [])]
  } catch (error) {
    fail(`cannot run kcat; install it with \`apt-get install kcat\`: ${error}`)
  }
}

async function install(system: System): Promise<string> {
  try {
    return await system.install()
  } catch (error) {
    fail(`cannot set up ${system.name}: ${error instanceof Error ? error.message : error}`)
  }
}

function positive(
  option: 'rounds' | 'minutes' | 'warm-up' | 'klamm-warm-up' | 'port',
): number | undefined {
  const text = values[option]
  if (text === undefined) return undefined
  if (!/^[1-9]\d*$/.test(text)) fail(`--${option} must be a positive integer; got '${text}'`)
  return Number(text)
}

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}
