// The command line of the simulations that run one seed after another.

import { Command } from 'commander'
import { parseCount, parseDuration, parseFirstSeed, parseSeed } from './options.ts'
import { Violation } from './violation.ts'

export interface RunResult {
  readonly failure: Error | undefined
  readonly traceHash: string
  readonly trace: readonly string[]
}

interface Simulation<Count extends string> {
  readonly name: string
  readonly description: string
  readonly defaultFaultsMs: number
  /** The numbers in a result whose totals are printed. */
  readonly counts: readonly Count[]
  readonly simulate: (
    seed: number,
    durationMs: number,
    withText: boolean,
  ) => Promise<RunResult & NoInfer<Record<Count, number>>>
}

/** Every Nth run is repeated to check determinism. */
const twiceEvery = 50

export async function runSeeds<Count extends string>(simulation: Simulation<Count>): Promise<void> {
  const { name, description, defaultFaultsMs, counts, simulate } = simulation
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
  const totals = new Map(counts.map(each => [each, 0]))
  let failed = 0
  const summary = (done: number): string =>
    `${done} seeds, ${failed} failed; ${[...totals].map(([what, n]) => `${n} ${what}`).join(', ')}\n`
  process.stdout.write(`first seed: ${start}\n`)
  for (let done = 1; done <= count; done++) {
    const each = start + done - 1
    const result = await simulate(each, seconds * 1_000, seed !== undefined)
    if (trace) process.stdout.write(`${result.trace.join('\n')}\n`)
    for (const [what, total] of totals) totals.set(what, total + result[what])
    let { failure } = result
    if (
      done % twiceEvery === 0 &&
      (await simulate(each, seconds * 1_000, false)).traceHash !== result.traceHash
    )
      failure ??= new Violation('determinism', 'a second run had a different trace')
    if (failure !== undefined) {
      failed += 1
      process.stdout.write(
        `SEED=${each} failed: ${failure.stack ?? failure.message}\n` +
          `  to replay: npm run suite -- ${name} --seed ${each} --seconds ${seconds} --trace\n`,
      )
    }
    if (done % 250 === 0 && done < count) process.stdout.write(`so far ${summary(done)}`)
  }
  process.stdout.write(summary(count))
  process.exitCode = failed === 0 ? 0 : 1
}
