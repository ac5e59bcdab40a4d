// `npm run suite -- damage:files` damages small LMDB files in many ways; see file-fuzz.ts.

import { Command, Option } from 'commander'
import { parseCount } from '../options.ts'
import { bugs } from './bugs.ts'
import { fileKinds, fuzzFile } from './file-fuzz.ts'

const { first, seeds, damages, bug } = new Command('damage:files')
  .description('damages small LMDB files, and reads and writes them with the storage engine')
  .option('--first <seed>', 'the first seed', parseCount, 1)
  .option('--seeds <count>', 'the number of files of each kind', parseCount, 20)
  .option('--damages <count>', 'how often each small file is damaged', parseCount, 500)
  .addOption(new Option('--bug <name>', 'switches a bug on').choices(bugs.map(({ name }) => name)))
  .parse()
  .opts<{ first: number; seeds: number; damages: number; bug?: string }>()

bugs.find(({ name }) => name === bug)?.apply()

for (const kind of fileKinds) {
  const sum = { harmless: 0, reported: 0 }
  for (let seed = first; seed < first + seeds; seed++) {
    const count = kind === 'large table' ? Math.ceil(damages / 5) : damages
    const { harmless, reported } = await fuzzFile(kind, seed, count)
    sum.harmless += harmless
    sum.reported += reported
  }
  process.stdout.write(`${kind}: ${sum.reported} reported as corrupt, ${sum.harmless} harmless\n`)
}
