// Explains the result of `simulate`: a failure by its fewest faults, and a pass by its coverage.

import type { Aim } from './aim.ts'
import type { RunFaults, StoryLine } from './run-faults.ts'
import { thin } from './thin.ts'

export interface Outcome {
  readonly run: RunFaults
  /** Undefined if the run has passed. */
  readonly message?: string
  readonly cause?: unknown
  /** Whether a real call has not ended, so that a repetition would block too. */
  readonly isStuck?: boolean
}

const max = { runs: 40, lines: 24, points: 10 }

/** `rerun` injects only the given faults. Undefined if the run does not fail again as it did. */
export async function shrunk(first: Outcome, rerun: (ids: readonly string[]) => Promise<Outcome>) {
  let smallest: Outcome | undefined
  /** Whether further runs would block. */
  let isOver = false
  const tried = new Set<string>()
  // Only the first word of an error is compared, because its values change with the faults.
  const kindOf = ({ message }: Outcome): string | undefined => message?.match(/^[a-z]*/i)?.[0]
  const stillFails = async (ids: readonly string[]): Promise<boolean> => {
    if (tried.has(`${ids}`) || tried.add(`${ids}`).size > max.runs) return false
    if (isOver) return false
    const outcome = await rerun(ids)
    isOver = outcome.isStuck === true
    if (isOver) smallest ??= first
    else if (kindOf(outcome) === kindOf(first)) smallest = outcome
    return smallest === outcome
  }
  const all = first.run.injected
  // Rows that an earlier run has left in a database would make any run fail.
  if (await stillFails([]))
    return (await rerun(all)).message === first.message ? smallest : undefined
  const aimed = all.filter(id => /^(kill|pause|delay|fail)\./.test(id))
  // Another fault may only have caused the redelivery that this one struck, so try its first pass.
  for (const id of aimed) if (await stillFails([id.replace(/\d+$/, '1')])) return smallest
  await stillFails(await thin((await stillFails(aimed)) ? aimed : all, stillFails))
  return smallest
}

/** The faults, and the calls of handlers for the work that they struck. */
export function storyOf({ injected, story, plan }: RunFaults, seed: number): string {
  const struck = new Set(story.flatMap(({ isFault, ids }) => (isFault ? ids : [])))
  // Faults outside handlers strike no work, so tell what led up to the end of the pause or the run.
  const resumedAt = story.findLastIndex(({ text, isFault }) => isFault && text.endsWith(' resumed'))
  const end = resumedAt < 0 ? story.length : resumedAt
  const isTold = ({ isFault, ids }: StoryLine, i: number): boolean =>
    isFault ||
    (struck.size === 0 ? i >= end - 6 && i < end : ids.some(id => struck.has(id))) ||
    // What other handlers did last during a pause or delay is what the late one may undo.
    story[i + 1]?.text.endsWith(' resumed') === true
  const lines = story.filter(isTold).map(({ text }) => text)
  if (lines.length > max.lines) lines.splice(max.lines / 2, lines.length - max.lines, '  …')
  const head = `It fails with ${injected.length} fault${injected.length === 1 ? '' : 's'}.`
  const locks = plan.locks.areExpected ? ', locks: true' : ''
  const replay = `Replay it with the options { seed: ${seed}, replay: '${injected.join(' ')}'${locks} }`
  return [head, ...lines, replay].join('\n')
}

export function coverageOf({ points, counts }: Aim): string {
  const never = [...points].flatMap(([name, { isHit }]) => (isHit ? [] : [name]))
  const summary =
    `Faults: ${counts.faults}, kills inside handlers: ${counts.kills}, pauses ` +
    `inside handlers: ${counts.pauses}, redeliveries: ${counts.redeliveries}, failed real() calls: ` +
    `${counts.failures}, points hit: ` +
    `${points.size - never.length} of ${points.size}`
  if (never.length > max.points)
    never.splice(max.points, Infinity, `${never.length - max.points} more`)
  return [summary, ...never].join('\n  never hit: ')
}
