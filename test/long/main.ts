// npm run suite -- long: the second tier of tests (docs/internals/design/testing.md#two-tiers).
// Prints the time of each part, and `N passed, N failed[, N skipped]` as its last line.

import { availableParallelism } from 'node:os'
import { Command } from 'commander'
import { parseCount, parseDuration } from '../simulation/options.ts'
import { partsOf, type Sizing } from './parts.ts'
import { countsText, runParts, timeLine } from './runner.ts'

interface Options extends Sizing {
  readonly only?: readonly string[]
  readonly jobs: number
}

const program = new Command('long')
  .description('runs the slow test files, more fixed seeds, every known bug and the upgrade test')
  .option('--only <parts...>', 'only the parts whose names start with one of these')
  .option('--scale <factor>', 'multiplies the numbers of seeds, states and bugs', parseDuration, 1)
  .option('--jobs <count>', 'how many parts run at a time', parseCount, availableParallelism())
  .option('--record', 'save the seeds that find the known bugs', false)
  .parse()
const { only = [''], jobs, ...sizing } = program.opts<Options>()

const all = partsOf(sizing)
const unknown = only.find(start => !all.some(({ name }) => name.startsWith(start)))
if (unknown !== undefined) {
  const names = all.map(({ name }) => name).join(', ')
  program.error(`error: --only must be among ${names}; got '${unknown}'`)
}
const parts = all.filter(({ name }) => only.some(start => name.startsWith(start)))

const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupt.abort())

console.log(`${parts.length} parts, ${jobs} at a time`)
const counts = await runParts(parts, { jobs, signal: interrupt.signal, print: console.log })
console.log(`${timeLine(performance.now(), 'total')}\n${countsText(counts)}`)
process.exitCode = counts.failed === 0 ? 0 : 1
