// Compares the output of a random handler with what the handler has done in its runs (invariants
// OUT-1 to OUT-3).

import { isDeepStrictEqual } from 'node:util'
import type { OutputEntry, Queue } from '@klamm/client'
import { demand } from '../violation.ts'
import type { Trial } from './checker.ts'
import { stepsIn } from './programs.ts'

export interface SeenOutput {
  /** By a reader that has followed the job from its start, and by one that came after its end. */
  readonly live: readonly OutputEntry[]
  readonly later: readonly OutputEntry[]
  /** By a reader that drops void values. */
  readonly valid: readonly OutputEntry[]
}

/** The first reader starts again from its cursor after every third value. */
export async function readOutput(queue: Pick<Queue, 'output'>, id: string): Promise<SeenOutput> {
  const [live, later]: [OutputEntry[], OutputEntry[]] = [[], []]
  const resume = async (): Promise<boolean> => {
    for await (const entry of queue.output(id, { after: live.at(-1)?.cursor })) {
      demand('OUT-1', live.length < 1_000, () => 'the output does not end')
      if (live.push(entry) % 3 === 0) return true
    }
    return false
  }
  const onError = (error: { code?: string; retriable?: boolean }): boolean => {
    if (error.code === 'ERR_JOB_FAILED' || error.code === 'ERR_JOB_CANCELLED') return false
    if (!error.retriable) throw error
    return true
  }
  while (await resume().catch(onError));
  for await (const entry of queue.output(id, { follow: false })) later.push(entry)
  let valid: OutputEntry[] = []
  const onVoid = (isVoid: (entry: OutputEntry) => boolean): void => {
    valid = valid.filter(entry => !isVoid(entry))
  }
  for await (const entry of queue.output(id, { follow: false, onVoid })) valid.push(entry)
  return { live, later, valid }
}

export function checkOutput({ program, label, events, job, output }: Trial): void {
  const { live, later, valid } = output
  const must = (invariant: string, holds: boolean, what: string): void =>
    demand(invariant, holds, () => `${label}: ${what}\n${JSON.stringify({ events, output })}`)
  must('OUT-1', isDeepStrictEqual(live, later), 'the two readers have got different values')
  const isInOrder = later.every(({ cursor }, i) => cursor.endsWith(`-${i + 1}`))
  must('OUT-1', isInOrder, 'the cursors have a gap or a repeat')
  if (job?.state === 'cancelled') return

  const starts = events.flatMap(({ is }, i) => (is === 'start' ? [i] : []))
  const runs = starts.map((start, i) => events.slice(start, starts[i + 1]))
  for (const { name } of stepsIn(program)) {
    const timesOf = (is: string): number[] =>
      runs
        .map(run => run.filter(each => each.is === is && 'name' in each && each.name === name))
        .map(({ length }) => length)
    const [begins, ends] = [timesOf('begin'), timesOf('end')]
    const written = later.filter(({ value }) => value === `before ${name}`)
    const least = ends.at(-1) ?? 0
    must('OUT-2', written.length >= least, `the value before ${name} is missing`)
    const most = Math.max(...begins)
    const isRepeated = written.some(({ attempt }, i) => written[i + most]?.attempt === attempt)
    must('OUT-2', !isRepeated, `one attempt has repeated the value before ${name}`)
    const left = valid.filter(({ value }) => value === `before ${name}`).length
    must('OUT-3', left >= least, `the value before ${name} is void`)
    must('OUT-3', left <= most, `the value before ${name} is valid more than once`)
    // Once the step has ended, not even a new attempt repeats what was written before it.
    const firstEnd = ends.findIndex(times => times > 0)
    if (most === 1 && firstEnd !== -1) {
      const allowed = begins.slice(0, firstEnd + 1).filter(times => times > 0).length
      must('OUT-2', written.length <= allowed, `a replay has repeated the value before ${name}`)
    }

    const end = runs.at(-1)?.findLast(each => each.is === 'end' && each.name === name)
    const result = end?.is === 'end' ? `${end.value}` : ''
    if (!result.startsWith('call')) continue
    const inside = later.filter(({ step }) => step === name)
    const last = inside.filter(({ attempt }) => attempt === inside.at(-1)?.attempt)
    const isWhole = `${last.map(({ value }) => value)}` === `${result} begins,${result} ends`
    must('OUT-2', isWhole, `the last attempt of ${name} is not the output of its stored call`)
    const isValid = isDeepStrictEqual(
      valid.filter(({ step }) => step === name),
      last,
    )
    must('OUT-3', isValid, `the valid values of ${name} are not those of its stored call`)
  }
}
