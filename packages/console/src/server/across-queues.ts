// Asks every queue for something, as many of them in one request as its time allows.

import { KafkaError } from '@klamm/client'
import { QueueInspector } from '@klamm/client/internal'
import { orError } from '@klamm/inspect/state/or-error'
import { withShortTimeout } from '@klamm/inspect/state/short-timeout'
import type { Context } from 'hono'
import type { AcrossQueues } from '../api/across-queues.ts'
import type { ConsoleEnv } from './context.ts'
import { maxJobs, stepTimer } from './open-queue.ts'
import { allQueues, parallelQueues } from './queue-sweep.ts'

export interface Found<T> {
  readonly items: readonly T[]
  /** Why `items` may be incomplete. */
  readonly problem?: string | undefined
}

/** The cursor is the name of the last queue, so it stays valid while queues come and go. */
export async function acrossQueues<T>(
  c: Context<ConsoleEnv>,
  read: (queue: QueueInspector) => Promise<Found<T>>,
  prefix = '',
): Promise<AcrossQueues<T>> {
  const { context } = c.var
  const hasTime = stepTimer(c)
  const after = c.req.query('cursor') ?? ''
  const names = (await allQueues(context))
    .filter(name => name > after && name.startsWith(prefix))
    .sort()
  const ask = async (queue: string): Promise<Found<T> & { queue: string }> => {
    const found = await orError(
      QueueInspector.open(withShortTimeout(context.core), queue).then(read),
    )
    return KafkaError.is(found) ? { queue, items: [], problem: found.message } : { queue, ...found }
  }
  const all: Awaited<ReturnType<typeof ask>>[] = []
  const hasRoom = (): boolean => all.reduce((sum, { items }) => sum + items.length, 0) < maxJobs
  do all.push(...(await Promise.all(names.splice(0, parallelQueues).map(ask))))
  while (names.length > 0 && hasTime() && hasRoom())
  return {
    items: all.flatMap(({ queue, items }) => items.map(item => ({ ...item, queue }))),
    queues: all.length,
    problems: all.flatMap(({ queue, problem }) => (problem ? { queue, message: problem } : [])),
    cursor: names.length > 0 ? (all.at(-1)?.queue ?? null) : null,
  }
}
