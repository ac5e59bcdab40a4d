// Finds the work in queues that a build has no worker for. Only the caller knows whether such a
// queue belongs to another service, or was renamed and is now stranded.

import { type ClientCore, listQueues, parseSubscriptionQueue } from '@klamm/client/internal'
import { countWork, type WorkerCode } from '@klamm/client/internal/deploy-check'
import type { Line } from './sample-file.ts'

export type Workers = ReadonlyMap<string, WorkerCode>

const parallelCounts = 8

/** Yields notes, because a sample must not depend on the options of its later checks. */
export async function* readOtherQueues(
  core: ClientCore,
  workers: Workers,
  isForeign: (queue: string) => boolean = () => false,
): AsyncGenerator<Line> {
  const all = await listQueues(core)
  const others = all.filter(queue => !workers.has(queue) && !isForeign(queue))
  const topicOf = (queue: string): string | undefined => parseSubscriptionQueue(queue)?.topic
  for (const [queue, { subscriber }] of workers) {
    if (!subscriber || all.includes(queue)) continue
    const names = others.filter(each => topicOf(each) === topicOf(queue)).join(' or ')
    const message = `if it is a new name for ${names}, the unfinished events stay there`
    if (names !== '') yield { queue, type: 'note', message, count: 0 }
  }
  const idle: string[] = []
  while (others.length > 0) {
    const some = others.splice(0, parallelCounts)
    const counts = await Promise.all(some.map(other => countWork(core, other)))
    for (const [i, other] of some.entries()) {
      const found = counts[i]
      const [count, has] =
        typeof found === 'number' ? [found, 'has work'] : [0, `may have work (${found})`]
      const advice = "keep its worker, or list it in otherQueues if it is another service's"
      const message = `${other} ${has}, but no worker in the build; ${advice}`
      if (found === 0) idle.push(other)
      else yield { queue: '', type: 'note', message, count, other }
    }
  }
  const message = `other queues are not checked: ${idle.join(', ')}`
  if (idle.length > 0) yield { queue: '', type: 'note', message, count: 0 }
}
