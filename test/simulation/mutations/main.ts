// npm run sim:bugs: reports how many seeds the simulation needs to find each known bug. If it
// misses a known bug, it cannot be trusted to find unknown ones.

import { Command } from 'commander'
import { parseCount, parseDuration, parseFirstSeed } from '../options.ts'
import { mutations } from './index.ts'
import { search } from './mutation.ts'

interface Options {
  readonly seeds: number
  readonly first: number
  readonly only?: string
  readonly seconds: number
}

const program = new Command('sim:bugs')
  .description('switches on known bugs, one at a time, and counts the seeds until each is found')
  .option('--seeds <count>', 'how many seeds to try at most', parseCount, 2_000)
  .option('--first <seed>', 'first seed, or "random"', parseFirstSeed, 1)
  .option('--only <part>', 'only bugs whose name contains this')
  .option('--seconds <seconds>', 'simulated seconds with faults, per seed', parseDuration, 15)
  .parse()
const options = program.opts<Options>()

const limits = {
  firstSeed: options.first,
  seedCount: options.seeds,
  faultsMs: options.seconds * 1_000,
}

process.stdout.write(`first seed: ${limits.firstSeed}\n`)
let missed = 0
const chosen = mutations.filter(({ name }) => name.includes(options.only ?? ''))
for (const mutation of chosen) {
  const startedMs = performance.now()
  const end = await search(mutation, limits)
  if (end === undefined) missed += 1
  const seeds = end === undefined ? 'none' : `${end.seed - limits.firstSeed + 1}`
  const how = end?.failure.message.split('\n')[0] ?? ''
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1)
  process.stdout.write(
    `${mutation.name.padEnd(40)}${seeds.padStart(5)} seeds ${seconds.padStart(6)} s  ${how}\n`,
  )
}
process.stdout.write(`\n${chosen.length} bugs, ${missed} not found\n`)
process.exitCode = missed === 0 ? 0 : 1
