// A random handler also adds the name of each step that ends to the state of its key, and enqueues
// it. Only the run that completes the job may leave a trace (invariant STATE-1).

import type { Clock } from '@klamm/base/env'
import type { JobContext, Queue } from '@klamm/client'
import { demand } from '../violation.ts'
import type { Trial } from './checker.ts'
import type { Event } from './programs.ts'

export const endsQueue = 'ends'

export function recordEnd(event: Event, key: string | undefined, context: JobContext): void {
  if (event.is !== 'end') return
  context.state.set([...((context.state.value as string[] | undefined) ?? []), event.name])
  context.enqueue(endsQueue, `${key}`, event.name)
}

export async function checkEffects(
  [queue, ends]: readonly [Pick<Queue, 'getState' | 'getJob'>, Pick<Queue, 'getJobs'>],
  id: string,
  events: Trial['events'],
  clock: Pick<Clock, 'sleep'>,
): Promise<void> {
  const { key = '', state } = (await queue.getJob(id)) ?? {}
  const stored = ((await queue.getState(key)) ?? []) as string[]
  const lastRun = events.slice(events.findLastIndex(({ is }) => is === 'start'))
  const seen = lastRun.flatMap(event => (event.is === 'end' ? [event.name] : []))
  // The losers of a race may end after the handler has returned.
  const isRun = stored.includes('last') && stored.every((name, i) => name === seen[i])
  const isRight = state === 'completed' ? isRun : stored.length === 0
  demand('STATE-1', isRight, () => `a ${state} job has seen ${seen}, and stored ${stored}`)
  let enqueued: unknown[] = []
  for (let tries = 0; tries < 600; tries++) {
    const { jobs } = await ends.getJobs({ name: key, order: 'oldest', limit: 1_000 })
    enqueued = jobs.map(({ data }) => data)
    if (enqueued.length >= stored.length) break
    await clock.sleep(100)
  }
  const isSame = `${enqueued}` === `${stored}`
  demand('STATE-1', isSame, () => `a job has stored ${stored}, and enqueued ${enqueued}`)
}
