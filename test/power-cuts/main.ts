// `npm run power-cuts` simulates power cuts at many points while a broker's stores are writing, and
// checks the resulting disk states.

import { Command, InvalidArgumentError, Option } from 'commander'
import { explore, type Finding } from './explore.ts'

interface Options {
  readonly states: number
  readonly seed: number
  readonly durability: 'fsync' | 'os'
}

const program = new Command('power-cuts')
  .description('opens what power cuts may leave on the disk of a broker, and checks it')
  .option('--states <count>', 'how many', parseCount, 5_000)
  .option('--seed <number>', 'of the first process whose power is cut', parseCount, 1)
  .addOption(
    new Option('--durability <level>', 'of that process').choices(['fsync', 'os']).default('fsync'),
  )
  .parse()
const { states, seed, durability } = program.opts<Options>()

function parseCount(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('a whole number')
}

const onProgress = (done: number, finding: Finding | undefined): void => {
  if (process.stdout.isTTY) process.stdout.write(`\r${done}/${states}`)
  if (finding === undefined) return
  const { seed: of, event, problem } = finding
  process.stdout.write(`\nSEED=${of}, before event ${event}: ${problem}\n`)
}
const findings = await explore({ states, seed, durability, onProgress })
if (findings === undefined) process.stdout.write('this takes Linux and a C compiler (cc)\n')
else process.stdout.write(`\n${states} states, ${findings.length} wrong\n`)
process.exitCode = findings?.length === 0 ? 0 : 1
