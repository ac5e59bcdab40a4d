// Promise 1 for behaviour: generated handlers and programs see the same with today's code as with
// the last release: results, errors, and which `catch` and `finally` blocks run.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { checkOut, releaseCommits } from '../../../scripts/checkout.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { type ComparisonOptions, comparisonCommand, conclude, today } from '../comparison.ts'
import { type Case, casesOf, changesOf, type Seen } from './cases.ts'

/** A race may have another winner, so a job differs only if no two of so many runs agree. */
const timings = 4
/**
 * For the conflicts between releases that docs/compatibility.md lists. No other difference is
 * allowed; see docs/internals/test-suites.md#allowances.
 */
const restoringOptions: Record<string, object> = {
  '0.5.0': { rejectAfterUndo: true },
  '0.6.0': { continueAfterUndo: false },
}
const commits = releaseCommits()
/** Earlier releases have neither undos nor definitions. */
const releases = [...commits.keys()].filter(version => !/^0\.[1-4]\./.test(version))

const options = comparisonCommand('released-behaviour', releases, releases.slice(-1))
  .description('runs generated handlers and programs on two versions, and compares what they see')
  .option('--first <seed>', 'the first seed', Number, 1)
  .option('--seeds <count>', 'the number of seeds', Number, 2)
  .option('--generator <name>', 'only admission, steps or steps/exact')
  .option('--trace', 'print all that the programs see in the earlier version')
  .parse()
  .opts<ComparisonOptions & { first: number; seeds: number; generator?: string; trace?: true }>()

const differences: string[] = []
const counts = { programs: 0, lines: 0 }
for (const from of options.from) {
  const isBeforeExact = from === '0.5.0'
  // The release's own generators use no later feature, and cannot be edited along with a break.
  const generators = urlOf(isBeforeExact ? '0.6.0' : from)
  const start = (version: string): Worker => {
    const workerData = { product: urlOf(version), generators }
    return new Worker(new URL('./worker-main.ts', import.meta.url), {
      workerData,
      execArgv: ['--no-warnings'],
    })
  }
  await using earlier = start(from)
  await using later = start(options.to)
  for (let seed = options.first; seed < options.first + options.seeds; seed++) {
    for (const each of casesOf(seed, isBeforeExact)) {
      if (each.generator !== (options.generator ?? each.generator)) continue
      differences.push(...(await compare(from, each, [earlier, later])))
    }
  }
}
assert.ok(counts.lines > 0, 'no program was run; check --first, --seeds and --generator')
console.log(`compared ${JSON.stringify(counts)}`)
conclude(differences, options)

function urlOf(version: string): string {
  const directory = version === today ? repositoryRoot : checkOut(commits.get(version) as string)
  return pathToFileURL(`${directory}/`).href
}

async function compare(from: string, given: Case, threads: readonly Worker[]): Promise<string[]> {
  const [before, after]: [Seen[], Seen[]] = [[], []]
  const changesIn = (name: string): string[][] =>
    before
      .flatMap(one => after.map(other => changesOf(one[name], other[name])))
      .sort((a, b) => a.length - b.length)
  const differs = (name: string): boolean => !changesIn(name).some(changes => changes.length === 0)
  const restoring = options.to === today ? restoringOptions[from] : undefined
  const cases: Case[] = [given, { ...given, restoring }]
  let names: string[]
  do {
    for (const [i, thread] of threads.entries()) thread.postMessage([cases[i], before.length + 1])
    const [one, other] = (await Promise.all(threads.map(each => once(each, 'message')))).flat()
    before.push(one)
    after.push(other)
    names = Object.keys(one)
    // The results of an admission program do not depend on timing.
  } while (names.some(differs) && before.length < timings && given.generator !== 'admission')
  const title = [from, `seed ${given.seed}`, given.generator, given.api, given.replay]
    .filter(Boolean)
    .join(', ')
  if (options.trace) console.log(title, JSON.stringify(before[0], undefined, 2))
  counts.programs += names.length
  counts.lines += Object.values(before[0] as Seen).flat().length
  return names
    .filter(differs)
    .map(name => [`${title}, ${name}`, ...changesIn(name)[0]!].join('\n  '))
}
