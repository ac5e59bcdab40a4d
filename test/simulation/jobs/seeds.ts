// The command line of a simulation of job stores.

import { Command } from 'commander'
import { parseCount, parseDuration, parseFirstSeed, parseSeed } from '../options.ts'
import { Violation } from '../violation.ts'
import type { JobsResult } from './running.ts'
import { defaultFaultsMs } from './scenario.ts'

/** Every Nth run is repeated to check determinism. */
const twiceEvery = 50

export async function runSeeds(
  name: string,
  description: string,
  simulate: (seed: number, durationMs: number, withText: boolean) => Promise<JobsResult>,
): Promise<void> {
  const { seeds, first, seed, seconds, trace } = new Command(name)
    .description(description)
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

  const [start, count] = seed === undefined ? [first, seeds] : [seed, 1]
  const totals = { failed: 0, jobs: 0, commits: 0 }
  const summary = (done: number): string =>
    `${done} seeds, ${totals.failed} failed; ${totals.jobs} jobs in ${totals.commits} commits\n`
  process.stdout.write(`first seed: ${start}\n`)
  for (let done = 1; done <= count; done++) {
    const each = start + done - 1
    const result = await simulate(each, seconds * 1_000, seed !== undefined)
    if (trace) process.stdout.write(`${result.trace.join('\n')}\n`)
    totals.jobs += result.jobs
    totals.commits += result.commits
    let { failure } = result
    if (
      done % twiceEvery === 0 &&
      (await simulate(each, seconds * 1_000, false)).traceHash !== result.traceHash
    )
      failure ??= new Violation('determinism', 'a second run had a different trace')
    if (failure !== undefined) {
      totals.failed += 1
      process.stdout.write(
        `SEED=${each} failed: ${failure.stack ?? failure.message}\n` +
          `  to replay: npm run suite -- ${name} --seed ${each} --seconds ${seconds} --trace\n`,
      )
    }
    if (done % 250 === 0 && done < count) process.stdout.write(`so far ${summary(done)}`)
  }
  process.stdout.write(summary(count))
  process.exitCode = totals.failed === 0 ? 0 : 1
}
