// Random handlers whose races are between steps themselves, and not between async functions. Such a
// race keeps its winner in a retry, whatever else the handler does (invariant EXACT-10).

import { present, type Random, seededRandom } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import type { JobDetails, Steps } from '@klamm/client'
import { withBuilds } from '../../queue/builds.ts'
import { demand } from '../../violation.ts'

interface Wait {
  readonly name: string
  readonly ms: number
  /** A `flaky` function fails once, and the handler throws that error at its end. */
  readonly kind: 'sleep' | 'run' | 'flaky'
}

export type Line =
  /** A step that nothing awaits yet, perhaps behind a `then`. */
  | { readonly is: 'deadline'; readonly wait: Wait; readonly isChained: boolean }
  /** A step in every attempt, only after a failure, or only without one. */
  | { readonly is: 'step' | 'failed' | 'succeeded'; readonly wait: Wait }
  /** An ordinary await that takes time from this one of the `laterRuns` on. */
  | { readonly is: 'await'; readonly ms: number; readonly fromRun: number }
  /** Awaits all deadlines so far. */
  | { readonly is: 'join' }
  /** As the first line: the steps of races are inside async functions. */
  | { readonly is: 'wrap' }
  /** Against all deadlines so far. Another step may come between its call and the race. */
  | { readonly is: 'race'; readonly wait: Wait; readonly isFirst: boolean; readonly between?: Wait }

interface History {
  readonly lines: readonly Line[]
  readonly failed: Set<string>
  /** The winners that a step has acted on, by race. */
  readonly acted: Map<string, Set<string>>
  /** Set once an attempt has failed: the runs since then, with rehearsals. */
  laterRuns?: number
  job?: JobDetails | undefined
}

function linesOf(random: Random): Line[] {
  let count = 0
  const wait = (times: number[], kind = random.pick(['sleep', 'run'] as Wait['kind'][])): Wait => ({
    name: `s${++count}`,
    ms: random.pick(times),
    kind,
  })
  const deadline = (): Line => ({
    is: 'deadline',
    wait: wait([500, 3_000, 8_000]),
    isChained: random.chance(0.5),
  })
  const flaky = (): Line => ({ is: 'step', wait: wait([0, 30, 2_000], 'flaky') })
  const race = (kind?: 'flaky'): Line => ({
    is: 'race',
    wait: wait([5, 120, 1_000], kind),
    isFirst: random.chance(0.5),
    ...(random.chance(0.2) && { between: wait([5, 300]) }),
  })
  const slow = (): Line => ({
    is: 'await',
    ms: random.pick([1_500, 40_000]),
    fromRun: random.pick([1, 2, 2, 3, 5]),
  })
  const kinds: (() => Line)[] = [
    ...[deadline, flaky, race, slow],
    () => (random.chance(0.5) ? { is: 'join' } : race('flaky')),
    () => ({ is: random.pick(['step', 'failed', 'failed']), wait: wait([0, 5, 120]) }),
    () => ({ is: 'succeeded', wait: wait([0, 2_000, 50_000]) }),
  ]
  const some = (most: number): Line[] =>
    Array.from({ length: random.below(most + 1) }, () => random.pick(kinds)())
  const start = random.pick([
    () => [deadline(), flaky()],
    () => [flaky(), deadline()],
    () => [deadline(), slow(), race('flaky')],
  ])
  const lines = [...start(), ...some(5), race(), ...some(3)]
  if (random.chance(0.75)) return lines
  // A retry that is never slower than the failed attempt keeps the winners among functions too.
  return [{ is: 'wrap' }, ...lines.filter(({ is }) => is !== 'await' && is !== 'succeeded')]
}

export function programsOf(seed: number, jobs: number): Line[][] {
  const random = seededRandom(`${seed} direct races`)
  return Array.from({ length: jobs }, () => linesOf(random))
}

async function interpret(history: History, step: Steps, clock: Clock): Promise<void> {
  const run = history.laterRuns === undefined ? 0 : ++history.laterRuns
  const [deadlines, failures] = [[] as Promise<unknown>[], [] as unknown[]]
  const call = ({ name, ms, kind }: Wait): Promise<unknown> => {
    if (kind === 'sleep') return step.sleep(name, ms)
    const end = step.run(name, async () => {
      await clock.sleep(ms)
      if (kind === 'run' || history.failed.has(name)) return
      history.failed.add(name)
      throw new Error(`${name} has failed`)
    })
    return kind === 'run' ? end : end.catch(error => failures.push(error))
  }
  const chained = (wait: Wait) => call(wait).then(() => wait.name)
  const named =
    history.lines[0]?.is === 'wrap' ? async (wait: Wait) => await chained(wait) : chained
  for (const line of history.lines) {
    if (line.is === 'wrap') continue
    if (line.is === 'deadline') deadlines.push((line.isChained ? named : call)(line.wait))
    else if (line.is === 'await') await clock.sleep(run >= line.fromRun ? line.ms : 0)
    else if (line.is === 'join') await Promise.all(deadlines)
    else if (line.is === 'race') {
      const [{ name }, own] = [line.wait, named(line.wait)]
      if (line.between) await call(line.between)
      const first = await Promise.race(line.isFirst ? [own, ...deadlines] : [...deadlines, own])
      const winner = first === name ? 'ship' : 'cancel'
      await step.run(`${winner} ${name}`, () => {
        history.acted.set(name, new Set(history.acted.get(name)).add(winner))
      })
    } else if (line.is === 'step' || (line.is === 'failed') === failures.length > 0)
      await call(line.wait)
  }
  await step.sleep('settle', 1_000)
  if (failures.length > 0) {
    history.laterRuns ??= 0
    throw failures[0]
  }
  await step.sleep('replay', 5_000)
}

export async function simulateDirectRaces(programs: readonly (readonly Line[])[]): Promise<void> {
  const histories = new Map<string, History>(
    programs.map((lines, i) => [`job-${i}`, { lines, failed: new Set(), acted: new Map() }]),
  )
  await withBuilds({ attempts: 20 }, async ({ orders, clock, rest }) => {
    const worker = await orders.worker(
      (job, { step }) => interpret(present(histories.get(job.id), 'a job'), step as Steps, clock),
      { concurrency: programs.length },
    )
    worker.on('failed', () => {})
    for (const jobId of histories.keys()) await orders.add('order', undefined, { jobId })
    const endMs = clock.monotonicMs() + 3 * 3_600_000
    for (const [id, history] of histories) {
      do {
        await rest()
        history.job = await orders.getJob(id)
      } while (history.job?.finishedAt === undefined && clock.monotonicMs() < endMs)
    }
  })
  for (const [id, { lines, acted, job }] of histories) {
    const must = (holds: boolean, problem: string): void =>
      demand('EXACT-10', holds, () => `${id}: ${problem}; ${JSON.stringify(lines)}`)
    for (const [race, winners] of acted) must(winners.size === 1, `${race} has had two winners`)
    must(job?.state === 'completed', `it is ${job?.state}: ${job?.held?.step ?? job?.error}`)
  }
}
