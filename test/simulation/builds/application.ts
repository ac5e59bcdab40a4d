// The code of three services, as a user would write it for a build: a shop that adds jobs and
// publishes events, a worker, and billing, which subscribes. They note all effects in a ledger.

import type { Kafka } from '@klamm/client'
import {
  type DefinedSteps,
  defineQueue,
  defineTopic,
  type ExactSteps,
  UnrecoverableError,
} from '@klamm/client/queue'
import { z } from 'zod'
import { queueName } from '../definitions/site.ts'
import { type Build, effectOf } from './builds.ts'
import type { Ledger } from './ledger.ts'

export const [topicName, subscriptionName] = ['orders', 'billing']
export const tickMs = 20_000

interface Data {
  readonly work: number
  readonly currency: string
}

const each = <T>(names: readonly string[], value: T): Record<string, T> =>
  Object.fromEntries(names.map(name => [name, value]))

export function definitionsOf(build: Build, client: Kafka) {
  const data = z.object({ work: z.number(), currency: z.enum(build.currencies) })
  const scheduler = { job: 'tick', every: tickMs, missed: 'all', overlap: 'allow' } as const
  const jobs: Record<string, { data: z.ZodType }> = {
    ...each([...build.jobs, 'order'], { data }),
    tick: { data: z.unknown() },
  }
  const queue = defineQueue(queueName, {
    client,
    jobs,
    attempts: 5,
    backoff: { type: 'fixed', delay: 500 },
    limiter: { max: build.rate, duration: 1_000 },
    schedulers: each(build.schedulers, scheduler),
    removedSteps: build.removedSteps,
  })
  const topic = defineTopic(topicName, {
    client,
    partitions: 2,
    events: each(build.events, data),
  })
  return { queue, topic }
}

export type Definitions = ReturnType<typeof definitionsOf>

export function jobHandlers(build: Build, ledger: Ledger) {
  const plain = ({ data }: { data: unknown }): void => {
    const work = ledger.get((data as Data).work)
    if (build.bug === 'jobs') ledger.failByBug(work)
    work.isDone = true
  }
  const order = async (
    { data }: { data: unknown },
    { step }: { step: ExactSteps & Pick<DefinedSteps, 'sleep'> },
  ): Promise<void> => {
    const work = ledger.get((data as Data).work)
    if (build.bug === 'before') ledger.failByBug(work)
    for (const name of build.steps) {
      const effect = effectOf(name)
      await step.run(name, () => ledger.ran(work, effect), {
        undo: () => void work.undone.add(effect),
      })
      work.finished.add(effect)
      if (build.bug === 'after') ledger.failByBug(work)
    }
    await step.sleep('delivery', '45s')
    await step.run('confirm', () => {
      if (work.kind === 'declined') throw new UnrecoverableError('the customer has declined')
      work.isDone = true
    })
  }
  return {
    ...each(build.jobs, plain),
    order,
    tick: ({ id }: { id: string }) => void ledger.ticks.add(id),
  }
}

export function eventHandlers(build: Build, ledger: Ledger) {
  return each(
    build.handled,
    (event: { data: Data; key?: string | undefined; offset: number; isLate?: boolean }) => {
      const work = ledger.get(event.data.work)
      if (build.bug === 'events') ledger.failByBug(work)
      if (!work.isDone && !event.isLate) ledger.inOrder(work, event.key ?? '', event.offset)
      work.isDone = true
    },
  )
}
