// What it costs to give each test a seeded cluster of three brokers: a reset, a copy of a snapshot
// or a new cluster, against a new cluster of an earlier commit. See the README.
//
//   npm run bench -- test-cluster [--quick] [COMMIT]

import { execFileSync } from 'node:child_process'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { checkOut } from '../../../scripts/checkout.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { markdownTable, ratiosOf, spreadOf, spreadText, thisMachine } from '../report.ts'
import { interleave } from '../rounds.ts'
import type { Costs } from './file-main.ts'

/** The last commit without snapshots. */
const defaultCommit = '08e40714'
const testsPerFile = 20

const { values, positionals } = parseArgs({
  options: { quick: { type: 'boolean', default: false } },
  allowPositionals: true,
})
const [commit = defaultCommit] = positionals
const rounds = values.quick ? 2 : 5
const subjects = [
  { name: `a new cluster at ${commit}`, checkout: checkOut(commit), way: 'new' },
  { name: 'a new cluster', checkout: repositoryRoot, way: 'new' },
  { name: '`startTestCluster({ from })`', checkout: repositoryRoot, way: 'copy' },
  { name: '`reset()`', checkout: repositoryRoot, way: 'reset' },
]

const results = await interleave(subjects, { rounds }, ({ checkout, way }) => {
  const args = [join(import.meta.dirname, 'file-main.ts'), checkout, way, `${testsPerFile}`]
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as Costs
})

function cellsOf(costs: readonly Costs[], key: keyof Costs): string[] {
  const [own = [], reference = []] = [costs, results[0] ?? []].map(all => all.map(one => one[key]))
  return [spreadOf(own).median.toFixed(0), spreadText(spreadOf(ratiosOf(own, reference)))]
}

const load = loadavg()[0]?.toFixed(1)
console.log(`${thisMachine()}, Node ${process.version}, load ${load}, ${rounds} rounds\n`)
const rows = subjects.map(({ name }, i) => [
  name,
  ...(['start', 'startCpu', 'test'] as const).flatMap(key => cellsOf(results[i] ?? [], key)),
])
const columns = ['start, ms', 'its CPU time, ms', 'whole test, ms'].flatMap(name => [name, 'ratio'])
console.log(markdownTable(['each test gets', ...columns], rows))
