// npm run bench -- client: runs the same loads alternately on this client and three others. The
// options are listed in bench/README.md.

import { parseArgs } from 'node:util'
import { saveComparison, tableOf } from '../comparison.ts'
import { thisMachine } from '../report.ts'
import { installClients } from './install.ts'
import { loads } from './load.ts'
import { runMatrix } from './matrix.ts'
import { linesOf } from './summary.ts'

const { values, positionals: names } = parseArgs({
  options: {
    brokers: { type: 'string' },
    out: { type: 'string' },
    rounds: { type: 'string', default: '7' },
  },
  allowPositionals: true,
})

const chosen = loads.filter(
  ({ name }) => names.length === 0 || names.some(begin => name.startsWith(begin)),
)
if (chosen.length === 0) {
  console.error(`unknown load; the loads are ${loads.map(({ name }) => name).join(', ')}`)
  process.exit(2)
}
const rounds = Number(values.rounds)
if (!(Number.isInteger(rounds) && rounds > 0)) {
  console.error(`--rounds must be a positive integer; got '${values.rounds}'`)
  process.exit(2)
}
const versions = await installClients()
const results = await runMatrix({
  rounds,
  loads: chosen,
  brokers: values.brokers?.split(','),
  onLoad: ({ name }) => console.error(name),
})
const lines = linesOf(results)
console.log(`${versions.join(', ')}; ${thisMachine()}\n\n${tableOf(lines)}`)
if (values.out !== undefined) saveComparison(values.out, { versions, lines })
process.exit()
