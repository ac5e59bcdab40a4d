// `npm run suite -- damage` damages the files of one broker of three; see damaged-broker.ts.

import { Command } from 'commander'
import { damageBroker } from './damaged-broker.ts'
import { parseCount } from './options.ts'

const { first, seeds, rounds } = new Command('damage')
  .description('damages the files of one broker of three, and reads everything back from it')
  .option('--first <seed>', 'the first seed', parseCount, 1)
  .option('--seeds <count>', 'the number of clusters', parseCount, 10)
  .option('--rounds <count>', 'how many files are damaged in each cluster', parseCount, 24)
  .parse()
  .opts<{ first: number; seeds: number; rounds: number }>()

for (let seed = first; seed < first + seeds; seed++) {
  await damageBroker(seed, rounds, what => process.stdout.write(`seed ${seed}: ${what}\n`))
}
process.stdout.write(`${seeds * rounds} damages repaired\n`)
