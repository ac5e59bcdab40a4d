// npm run suite -- sim:jobs: job stores under faults against a model, by seed.

import { Command } from 'commander'
import { parseCount, parseDuration, parseFirstSeed, parseSeed } from '../options.ts'
import { Violation } from '../violation.ts'
import { defaultFaultsMs, scenarioOf } from './scenario.ts'
import { simulateJobs } from './simulation.ts'

const { seeds, first, seed, seconds, trace } = new Command('sim:jobs')
  .description('runs job stores in virtual time, and compares them with a model')
  .option('--seeds <count>', 'how many seeds', parseCount, 100)
  .option('--first <seed>', 'first seed, or "random"', parseFirstSeed, 1)
  .option('--seed <seed>', 'one seed only', parseSeed)
  .option(
    '--seconds <seconds>',
    'simulated seconds with faults',
    parseDuration,
    defaultFaultsMs / 1_000,
  )
  .option('--trace', 'with --seed: print every event', false)
  .parse()
  .opts<{ seeds: number; first: number; seed?: number; seconds: number; trace: boolean }>()

/** Every Nth run is repeated to check determinism. */
const twiceEvery = 50

const [start, count] = seed === undefined ? [first, seeds] : [seed, 1]
const totals = { failed: 0, jobs: 0, commits: 0 }
process.stdout.write(`first seed: ${start}\n`)
for (let done = 1; done <= count; done++) {
  const scenario = scenarioOf(start + done - 1, seconds * 1_000)
  const result = await simulateJobs(scenario, seed !== undefined)
  if (trace) process.stdout.write(`${result.trace.join('\n')}\n`)
  totals.jobs += result.jobs
  totals.commits += result.commits
  let { failure } = result
  if (done % twiceEvery === 0 && (await simulateJobs(scenario)).traceHash !== result.traceHash)
    failure ??= new Violation('determinism', 'a second run had a different trace')
  if (failure !== undefined) {
    totals.failed += 1
    process.stdout.write(
      `SEED=${scenario.seed} failed: ${failure.stack ?? failure.message}\n` +
        `  to replay: npm run suite -- sim:jobs --seed ${scenario.seed} --seconds ${seconds} --trace\n`,
    )
  }
  if (done % 250 === 0 && done < count) process.stdout.write(`so far ${summary(done)}`)
}
process.stdout.write(summary(count))
process.exitCode = totals.failed === 0 ? 0 : 1

function summary(done: number): string {
  return `${done} seeds, ${totals.failed} failed; ${totals.jobs} jobs in ${totals.commits} commits\n`
}
