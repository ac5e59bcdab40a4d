// npm run bench -- client: runs the same loads alternately on this client and three others. The
// options are listed in bench/README.md.

import { parseArgs } from 'node:util'
import { textTable } from '@klamm/base'
import manifest from '../../package.json' with { type: 'json' }
import { untilQuiet } from '../against/quiet.ts'
import { thorough } from '../against/steady-state.ts'
import { klamm } from '../against/systems/klamm.ts'
import { commandOf, thisMachine } from '../report.ts'
import { installConfluent } from './confluent-package.ts'
import { loads } from './load.ts'
import { runMatrix } from './matrix.ts'
import { saveRun } from './results.ts'
import { summaryOf, tablesOf } from './summary.ts'

const { values, positionals: names } = parseArgs({
  options: {
    brokers: { type: 'string' },
    json: { type: 'boolean', default: false },
    out: { type: 'string' },
    quick: { type: 'boolean', default: false },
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
const versions = [
  await klamm.install(),
  `KafkaJS ${manifest.dependencies.kafkajs}`,
  `@platformatic/kafka ${manifest.dependencies['@platformatic/kafka']}`,
  installConfluent(),
  `Node ${process.version}`,
]
const wasBusy = values.out !== undefined && !(await untilQuiet(thorough))
const rounds = values.quick ? 3 : 7
const results = await runMatrix({
  rounds,
  loads: chosen,
  brokers: values.brokers?.split(','),
  onLoad: ({ name }) => console.error(name),
})
const summaries = results.map(summaryOf)
const tables = tablesOf(summaries).map(({ columns, rows }) => `\n${textTable(rows, columns)}`)
console.log(values.json ? JSON.stringify(summaries, undefined, 2) : tables.join('\n'))
if (values.out !== undefined) {
  const date = new Date().toISOString().slice(0, 10)
  const [machine, command] = [thisMachine(), commandOf('client', undefined)]
  saveRun(values.out, { versions, date, machine, command, rounds, wasBusy, summaries })
}
process.exit()
