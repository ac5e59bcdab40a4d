// What a durable step costs: this checkout with and without `replay: 'exact'` against release 0.4.0,
// whose cost the exact mode must not exceed. Each run is a new process, and the three take turns.
//
//   npm run bench -- steps [--quick] [--checkout DIRECTORY]

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { checkOut, releaseCommits } from '../../../scripts/checkout.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import {
  markdownTable,
  medianOf,
  numberText,
  ratiosOf,
  spreadOf,
  spreadText,
  thisMachine,
} from '../report.ts'
import { interleave } from '../rounds.ts'

const release = '0.4.0'
/** With `--quick`, no round starts that would end later. */
const quickMs = 110_000

const { values } = parseArgs({
  options: { quick: { type: 'boolean' }, checkout: { type: 'string' } },
})
const reference = values.checkout ?? checkOut(releaseCommits().get(release) ?? '')
const runs = await interleave(
  [[reference], [repositoryRoot], [repositoryRoot, 'exact']],
  { rounds: 9, ...(values.quick && { endMs: performance.now() + quickMs }) },
  (args): Record<string, number> => {
    const program = join(import.meta.dirname, 'worker-main.ts')
    return JSON.parse(execFileSync(process.execPath, [program, ...args], { encoding: 'utf8' }))
  },
)
const rows = Object.keys(runs[0]?.[0] ?? {}).map(row => {
  const [theirs = [], ...ours] = runs.map(rounds => rounds.map(costs => costs[row] ?? 0))
  return [
    row,
    ...[theirs, ...ours].map(costs => numberText(medianOf(costs))),
    ...ours.map(costs => spreadText(spreadOf(ratiosOf(costs, theirs)))),
  ]
})
const name = values.checkout === undefined ? release : 'the other'
console.log(`${thisMachine()}\nCPU µs per step, ${runs[0]?.length} rounds: median (range)\n`)
const columns = ['step', name, 'default', 'exact', `default / ${name}`, `exact / ${name}`]
console.log(markdownTable(columns, rows))
