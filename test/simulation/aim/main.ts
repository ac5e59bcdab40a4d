// The seeds and seconds until `simulate` finds each of twelve bugs, with its default settings. It
// fails if a bug is missed in more than 1 of 20 searches, needs over two faults, or a twin fails.

import { parseArgs } from 'node:util'
import { postgres } from './database.ts'
import { programNames } from './programs.ts'
import { type Search, search } from './search.ts'

const { values } = parseArgs({
  options: {
    searches: { type: 'string', default: '20' },
    twins: { type: 'string', default: '20' },
    only: { type: 'string', default: '' },
    stories: { type: 'boolean', default: false },
  },
})

async function searches(name: string, hasBug: boolean, count: string): Promise<Search[]> {
  if (!/^\d+$/.test(count)) throw new Error(`a count must be a whole number, got ${count}`)
  const all: Search[] = []
  for (let number = 1; number <= Number(count); number++) {
    const one = await search(name, hasBug, number)
    if (one.message && (values.stories || !hasBug || one.faults > 2)) console.error(one.message)
    all.push(one)
  }
  return all
}

function median(all: readonly Search[], field: 'seeds' | 'seconds' | 'totalSeconds'): number {
  const sorted = all.map(each => each[field]).sort((a, b) => a - b)
  return Math.round((sorted[sorted.length >> 1] ?? Number.NaN) * 10) / 10
}

// `simulate` would print the coverage of each twin between the rows.
const print = console.log
if (!values.stories) console.log = () => {}
print('| bug | found | seeds | CPU s | with shrinking | most faults | twin failed | CPU s |')
print('|---|---|---|---|---|---|---|---|')
for (const name of programNames.filter(each => each.match(values.only))) {
  const bugs = await searches(name, true, values.searches)
  const twins = await searches(name, false, values.twins)
  const [found = 0, failed] = [bugs, twins].map(all => all.filter(each => each.message).length)
  const faults = Math.max(0, ...bugs.map(each => each.faults))
  const medians = (['seeds', 'seconds', 'totalSeconds'] as const).map(field => median(bugs, field))
  const ofTwin = [`${failed} of ${twins.length}`, median(twins, 'seconds')]
  const row = [name, `${found} of ${bugs.length}`, ...medians, faults, ...ofTwin]
  print(`| ${row.join(' | ')} |`)
  if (found < 0.95 * bugs.length || faults > 2 || failed !== 0) process.exitCode = 1
}
const { exitCode } = process
await postgres.close()
process.exitCode = exitCode
