// Compares what the handlers of generated jobs saw with how the jobs have ended.

import type { JobInfo } from '@klamm/client'
import { demand } from '../violation.ts'

export interface Plan {
  readonly id: string
  readonly key: string | undefined
  /** How many more of its runs ask to run later. */
  delays: number
  readonly end: 'returns' | 'throws' | 'refuses' | 'hangs' | 'invalid'
  /** On one counter for all processes: its first run, and the first that has not asked. */
  firstRun?: number
  lastRun?: number
}

/** A call of `onFailure` that has succeeded. */
export interface Handled {
  readonly id: string
  readonly data: unknown
  readonly rawData: unknown
  readonly failedAt: number
  readonly message: string
}

type Ended = Pick<JobInfo, 'id' | 'state' | 'error' | 'finishedAt'>

export function checkDelays(plans: readonly Plan[], jobs: readonly Ended[]): void {
  const lastOfKey = new Map<string, number>()
  for (const { id, key, firstRun, lastRun = 0 } of plans) {
    const { state, error } = jobs.find(job => job.id === id) ?? {}
    demand('JOB-90', !error?.includes('DelayedError'), () => `job ${id} has died of its delays`)
    if (key === undefined || firstRun === undefined) continue
    const isInOrder = firstRun > (lastOfKey.get(key) ?? 0)
    demand('JOB-90', isInOrder, () => `job ${id} has overtaken a delayed job of ${key}`)
    if (state === 'completed') lastOfKey.set(key, lastRun)
  }
}

export function checkDeaths(
  plans: readonly Plan[],
  jobs: readonly Ended[],
  handled: readonly Handled[],
): void {
  const listed = jobs.map(({ id }) => id)
  demand('JOB-91', listed.length === plans.length, () => `the queue has the jobs ${listed}`)
  for (const { id, end } of plans) {
    const { state, error, finishedAt } = jobs.find(job => job.id === id) ?? {}
    const calls = handled.filter(call => call.id === id)
    const isRight = calls.length > 0 === (state === 'dead')
    demand(
      'JOB-91',
      isRight,
      () => `job ${id} is ${state}, with ${calls.length} calls of onFailure`,
    )
    for (const call of calls) {
      const hasData = end === 'invalid' ? call.rawData === id : call.data === Number(id)
      const isSame = hasData && call.failedAt === finishedAt && !!error?.includes(call.message)
      demand('JOB-91', isSame, () => `job ${id} died of ${error}, not as ${JSON.stringify(call)}`)
    }
  }
}
