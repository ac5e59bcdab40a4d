// npm run suite -- long: the long and the full tier (docs/internals/design/testing.md#tiers).
// Prints the time of each part, and `N passed, N failed[, N skipped]` as its last line.

import { randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { Command } from 'commander'
import { parseCount, parseDuration } from '../simulation/options.ts'
import { partsOf, type Sizing } from './parts.ts'
import { countsText, runParts, timeLine } from './runner.ts'

interface Options extends Sizing {
  readonly only?: readonly string[]
  readonly except?: readonly string[]
  readonly jobs: number
}

/** The fuzzer takes seeds of up to nine digits. */
function parseFirst(text: string): number {
  return text === 'random' ? randomInt(1_000, 900_000_000) : parseCount(text)
}

const program = new Command('long')
  .description('runs the slow test files, more fixed seeds, known bugs and the upgrade test')
  .option('--full', 'the full tier: all files, seeds, bugs, releases and platforms', false)
  .option('--first <seed>', 'the first seed of every range, or "random"', parseFirst)
  .option('--only <parts...>', 'only the parts whose names start with one of these')
  .option('--except <parts...>', 'all but those')
  .option(
    '--scale <factor>',
    'multiplies the numbers of seeds, states and frames',
    parseDuration,
    1,
  )
  .option('--jobs <count>', 'how many parts run at a time', parseCount, availableParallelism())
  .option('--record', 'save the seeds that find the known bugs', false)
  .parse()
const { only = [''], except = [], jobs, ...sizing } = program.opts<Options>()

const all = partsOf(sizing)
const unknown = [...only, ...except].find(start => !all.some(({ name }) => name.startsWith(start)))
if (unknown !== undefined) {
  const names = all.map(({ name }) => name).join(', ')
  const flag = only.includes(unknown) ? '--only' : '--except'
  program.error(`error: ${flag} must be among ${names}; got '${unknown}'`)
}
const isAmong = (name: string, starts: readonly string[]) => starts.some(it => name.startsWith(it))
const parts = all.filter(({ name }) => isAmong(name, only) && !isAmong(name, except))

const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupt.abort())

// Several times what a part needs on a slow machine. In CI, the other parts still fit after it.
const hangMs = (sizing.full ? 45 : 12) * 60_000 * Math.max(1, sizing.scale)

console.log(`${parts.length} parts, ${jobs} at a time; first seed: ${sizing.first ?? 'fixed'}`)
const counts = await runParts(parts, { jobs, hangMs, signal: interrupt.signal, print: console.log })
console.log(`${timeLine(performance.now(), 'total')}\n${countsText(counts)}`)
process.exitCode = counts.failed === 0 ? 0 : 1
