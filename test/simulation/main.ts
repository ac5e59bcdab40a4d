// npm run suite -- sim: runs many seeds, or one seed with its trace. A failure prints the seed, the
// violated invariant, the last events and the command to reproduce it. With --shrink, the failing
// scenario is minimized and saved to a file.

import { existsSync, writeFileSync } from 'node:fs'
import { Command, Option } from 'commander'
import { parseCount, parseDuration, parseFirstSeed, parseSeed, randomSeed } from './options.ts'
import { type LoadName, loadOf, loads, type Scenario, scenariosOf } from './scenario.ts'
import { readRegression, regressionPath } from './shrinking/regressions.ts'
import { shrink } from './shrinking/shrink.ts'
import { explain, type SimulationResult, simulate } from './simulation.ts'
import { Violation } from './violation.ts'

interface Options {
  readonly seeds: number
  readonly first?: number
  readonly seed?: number
  readonly minutes?: number
  readonly seconds: number
  readonly load?: LoadName
  readonly scenario?: string
  readonly trace: boolean
  readonly shrink: boolean
}

const program = new Command('sim')
  .description('runs a cluster of real brokers in virtual time, by seed')
  .option('--seeds <count>', 'how many seeds', parseCount, 50)
  .option('--minutes <minutes>', 'instead of --seeds: run for this much real time', parseDuration)
  .option(
    '--first <seed>',
    'first seed, or "random" (default: 1; random with --minutes)',
    parseFirstSeed,
  )
  .option('--seed <seed>', 'one seed only; decimal or 0x', parseSeed)
  .option('--seconds <seconds>', 'simulated seconds with faults, per seed', parseDuration, 30)
  .addOption(
    new Option('--load <name>', 'skip the runs without this load')
      .choices(loads)
      .conflicts('scenario'),
  )
  .option('--scenario <name>', 'instead of seeds: replay a scenario from test/regressions')
  .option('--trace', 'with --seed or --scenario: print every event', false)
  .option('--shrink', 'minimize a failing scenario and save it in test/regressions', false)
  .parse()
const options = program.opts<Options>()
if (options.scenario !== undefined && !existsSync(regressionPath(options.scenario))) {
  program.error(
    `error: --scenario must name a file in test/regressions, without ".json"; got '${options.scenario}'`,
  )
}
const firstSeed = options.first ?? (options.minutes === undefined ? 1 : randomSeed())

/** Every Nth run is repeated to check determinism: both runs must have the same events. */
const twiceEvery = 25
const maxShrinkRuns = 300
/** The time between progress lines when the output is not a terminal. */
const progressIntervalMs = 60_000

const startedMs = performance.now()
let [done, failed, simulatedMs] = [0, 0, 0]
let seedOfNow = 0
let progressAtMs = startedMs
process.on('unhandledRejection', error => {
  process.stdout.write(`SEED=${seedOfNow} failed: unhandled rejection; --trace shows where\n`)
  throw error
})
if (!isSingle()) process.stdout.write(`first seed: ${firstSeed}\n`)
for (const scenario of scenarios()) {
  seedOfNow = scenario.seed
  const result = await (options.trace ? simulate(scenario, true) : explain(scenario))
  done += 1
  simulatedMs += result.simulatedMs
  if (options.trace) process.stdout.write(`${result.trace.join('\n')}\n`)
  const failure = result.failure ?? (await differenceTo(result, scenario))
  if (failure !== undefined) await report(scenario, result, failure)
  else if (isSingle()) {
    const { traceHash, events, acked, shared } = result
    process.stdout.write(
      `SEED=${scenario.seed} hash ${traceHash}, ${events} events, ${acked} acked, ${shared} shared\n`,
    )
  }
  showProgress()
}
const ratio = simulatedMs / (performance.now() - startedMs)
process.stdout.write(
  `\n${done} runs, ${failed} failed, ${Math.round(simulatedMs / 1_000)} simulated ` +
    `seconds, ${ratio.toFixed(1)} per real second\n`,
)
process.exitCode = failed === 0 ? 0 : 1

function showProgress(): void {
  const progress = `${done} runs, ${failed} failed`
  if (process.stdout.isTTY) process.stdout.write(`\r${progress}`)
  else if (performance.now() - progressAtMs >= progressIntervalMs) {
    progressAtMs = performance.now()
    const memoryMiB = Math.round(process.memoryUsage.rss() / 2 ** 20)
    process.stdout.write(`${progress}, last seed ${seedOfNow}, ${memoryMiB} MiB of memory\n`)
  }
}

function isSingle(): boolean {
  return options.seed !== undefined || options.scenario !== undefined
}

function* scenarios(): Generator<Scenario> {
  const { seed, seeds, minutes, seconds, scenario, load } = options
  const durationMs = seconds * 1_000
  if (scenario !== undefined) {
    yield readRegression(scenario).scenario
    return
  }
  if (seed !== undefined) {
    const runs = scenariosOf(seed, durationMs, load)
    if (runs.length === 0) program.error(`error: seed ${seed} does not have the load ${load}`)
    yield* runs
    return
  }
  const endMs = startedMs + (minutes ?? 0) * 60_000
  let next = firstSeed
  for (let i = 0; minutes === undefined ? i < seeds : performance.now() < endMs; i++) {
    while (scenariosOf(next, durationMs, load).length === 0) next += 1
    yield* scenariosOf(next++, durationMs, load)
  }
}

async function differenceTo(
  { traceHash }: SimulationResult,
  scenario: Scenario,
): Promise<Error | undefined> {
  if (done % twiceEvery !== 0) return undefined
  const again = await simulate(scenario)
  simulatedMs += again.simulatedMs
  if (again.traceHash === traceHash) return undefined
  return new Violation(
    'determinism',
    'the same scenario produced a different trace on a second run',
  )
}

async function report(scenario: Scenario, result: SimulationResult, failure: Error) {
  failed += 1
  const { seed, swarm } = scenario
  const load = loadOf(swarm) === undefined ? '' : ` --load ${loadOf(swarm)}`
  const seconds = scenario.durationMs / 1_000
  process.stdout.write(
    `\nSEED=${seed} failed: ${failure.stack ?? failure.message}\n` +
      `options: ${JSON.stringify(swarm)}\nlast events:\n` +
      `${result.trace.slice(-60).join('\n')}\n` +
      `to replay: npm run suite -- sim --seed ${seed}${load} --seconds ${seconds} --trace\n`,
  )
  if (options.shrink) await keepSmall(scenario, failure)
}

async function keepSmall(scenario: Scenario, failure: Error): Promise<void> {
  const stillFails = async (smaller: Scenario): Promise<boolean> => {
    const { failure: found } = await simulate(smaller)
    return found !== undefined && kindOf(found) === kindOf(failure)
  }
  const small = await shrink(scenario, { stillFails, maxRuns: maxShrinkRuns })
  const name = `${kindOf(failure)}-${scenario.seed}`.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-')
  const kept = { what: failure.message.split('\n')[0], scenario: small }
  writeFileSync(regressionPath(name), `${JSON.stringify(kept, null, 2)}\n`)
  const { faults, cuts, clientFaults } = small
  const count = faults.length + cuts.length + clientFaults.length
  process.stdout.write(`minimized to ${count} faults: npm run suite -- sim --scenario ${name}\n`)
}

/** Classifies a failure by the violated invariant, or else by its message without numbers. */
function kindOf(failure: Error): string {
  if (failure instanceof Violation) return failure.invariant
  return failure.message.replaceAll(/\d+/g, '').slice(0, 40)
}
