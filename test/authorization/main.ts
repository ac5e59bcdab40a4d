// npm run intrude: for each seed, clients with few permissions send every kind of request to a
// simulated cluster.

import { Command, InvalidArgumentError } from 'commander'
import { intrude } from './intruders.ts'

interface Options {
  readonly requests: number
  readonly seed: number
}

const program = new Command('intrude')
  .description('compares what clients are given and refused with what ACLs say')
  .option('--requests <count>', 'how many', whole, 100_000)
  .option('--seed <number>', 'the first', whole, 1)
  .parse()
const { requests, seed } = program.opts<Options>()

function whole(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text)
  throw new InvalidArgumentError('a whole number')
}

/** After this many requests, a new simulation starts with the next seed. */
const requestsPerSeed = 5_000

let wrong = 0
for (let done = 0, next = seed; done < requests; done += requestsPerSeed, next++) {
  const count = Math.min(requestsPerSeed, requests - done)
  const { violations, answers, allowed, refused } = await intrude(next, count)
  wrong += violations.length
  process.stdout.write(
    `SEED=${next} ${answers} answers, ${allowed} items allowed, ${refused} refused, ` +
      `${violations.length} wrong\n`,
  )
  for (const { message } of violations) process.stdout.write(`  ${message}\n`)
}
process.exit(wrong === 0 ? 0 : 1)
