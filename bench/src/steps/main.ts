// What a durable step costs: this checkout with and without `replay: 'exact'` against 0.4.0, whose
// cost the exact mode must not exceed. Each is a process, and the three take turns.
//
//   npm run bench -- steps [--quick] [--checkout DIRECTORY]

import { fork } from 'node:child_process'
import { once } from 'node:events'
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
import type { Plan } from './worker-main.ts'

const release = '0.4.0'

// A sleep of 50 ms causes a replay. Most of the short sleeps of one long job stay in memory.
const plans: Record<string, Plan> = {
  '`run`, 500 jobs of 10': { jobs: 500, steps: 10 },
  '`run`, one job of 500': { jobs: 1, steps: 500 },
  '`sleep` of 50 ms, 250 jobs of 10': { jobs: 250, steps: 10, sleepMs: 50 },
  '`sleep` of 1 ms, one job of 100': { jobs: 1, steps: 100, sleepMs: 1 },
}

const { values } = parseArgs({
  options: { quick: { type: 'boolean' }, checkout: { type: 'string' } },
})
const reference = values.checkout ?? checkOut(releaseCommits().get(release) ?? '')
const rows: string[][] = []
for (const [row, plan] of Object.entries(plans)) {
  const endMs = performance.now() + (values.quick ? 25_000 : 120_000)
  // New processes, so that no row pays for the history of another.
  const subjects = [[reference], [repositoryRoot], [repositoryRoot, 'exact']].map(args =>
    fork(join(import.meta.dirname, 'worker-main.ts'), args).on('exit', code => {
      if (code !== 0) throw new Error(`the process for ${args.join(' ')} has failed`)
    }),
  )
  await Promise.all(subjects.map(subject => once(subject, 'message')))
  const [theirs = [], ...ours] = await interleave(
    subjects,
    { rounds: values.quick ? 15 : 45, warmUpRounds: 3, endMs },
    async (subject): Promise<number> => {
      subject.send(plan)
      return (await once(subject, 'message'))[0]
    },
  )
  for (const subject of subjects) subject.disconnect()
  rows.push([
    row,
    `${theirs.length}`,
    ...[theirs, ...ours].map(costs => numberText(medianOf(costs))),
    ...ours.map(costs => spreadText(spreadOf(ratiosOf(costs, theirs)))),
  ])
}
const name = values.checkout === undefined ? release : 'the other'
const ratios = [`default / ${name}`, `exact / ${name}`]
console.log(`${thisMachine()}\nCPU µs per step: median (range)\n`)
console.log(markdownTable(['step', 'rounds', name, 'default', 'exact', ...ratios], rows))
