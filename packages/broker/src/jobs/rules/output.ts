// Answers the readers of jobs' output.

import type { OutputAnswer, OutputRead } from '@klamm/protocol/job-output'
import { currentJob } from '../state/ids.ts'
import { isFinal, readJob } from '../state/job.ts'
import { readPieces } from '../state/output.ts'
import type { Store } from '../state/store.ts'
import { errorOf } from './endings.ts'

/** Ends once the answers have `maxLength`. */
export function readOutputs(
  store: Store,
  reads: readonly OutputRead[],
  maxLength: number,
): OutputAnswer[] {
  const answers: OutputAnswer[] = []
  let total = 0
  for (const { id, number, after } of reads) {
    if (total >= maxLength) break
    const job = number === undefined ? currentJob(store, id) : readJob(store, number)
    const count = job?.extras?.output?.count ?? 0
    if (job === undefined) answers.push(null)
    else if (job.id !== id || after > count) answers.push('invalid')
    else {
      const { pieces, length } = readPieces(store, job, after)
      const hasMore = (pieces.at(-1)?.[0] ?? count) < count || undefined
      const state = isFinal(job.state) ? job.state : undefined
      const error = state === 'dead' ? errorOf(store, job)?.error : undefined
      answers.push({ number: job.number, pieces, hasMore, state, error })
      total += length + (error?.length ?? 0)
    }
  }
  return answers
}
