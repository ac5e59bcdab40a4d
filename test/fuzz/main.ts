// npm run fuzz: fuzzes a simulated broker with successive seeds, for the given number of frames.

import { Command, InvalidArgumentError } from 'commander'
import { fuzz } from './fuzz.ts'

interface Options {
  readonly frames: number
  readonly seed: number
}

const program = new Command('fuzz')
  .description('sends a broker whatever frames there can be, and looks at how it bears that')
  .option('--frames <count>', 'how many', whole, 200_000)
  .option('--seed <number>', 'the first', whole, 1)
  .parse()
const { frames, seed } = program.opts<Options>()

function whole(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('a whole number')
}

/** After this many frames, a new simulation starts with the next seed. */
const framesPerSeed = 20_000

let wrong = 0
for (let done = 0, next = seed; done < frames; done += framesPerSeed, next++) {
  const count = Math.min(framesPerSeed, frames - done)
  const { violations, answers, refused, acquired, served, grownBytes } = await fuzz(next, count)
  wrong += violations.length
  process.stdout.write(
    `SEED=${next} ${count} frames, ${answers} answers, ${refused} connections refused, ` +
      `${served} honest messages, ${Math.round(grownBytes / 1_000)} kB more held, ` +
      `${acquired} ranges acquired, ${violations.length} wrong\n`,
  )
  for (const { message } of violations) process.stdout.write(`  ${message}\n`)
}
process.exit(wrong === 0 ? 0 : 1)
