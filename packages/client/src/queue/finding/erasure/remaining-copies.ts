// Collects the places in which an erasure leaves copies, for its result.

import { queueNameOf } from '../../common/topics.ts'
import type { EraseResult } from '../../types/lookup-types.ts'

type Remaining = NonNullable<EraseResult['remaining']>[number]

const exchanged = 'may have copies of the jobs and results that the queues have exchanged'

/** The kind and the message of each reason. */
const reasons = {
  children: [
    'children',
    name =>
      `erased jobs have added jobs to the queue ${name}; repeat the erasure with children (--children), or erase them by id`,
  ],
  shared: [
    'children',
    name =>
      `erased jobs have added jobs to the queue ${name} under ids that others may use too; erase them by id`,
  ],
  refused: [
    'children',
    name =>
      `erased jobs have added jobs to the queue ${name}, which has a retention or denies this user; erase them there by id`,
  ],
  results: [
    'results',
    name =>
      `jobs of the queue ${name} may keep the results or errors of erased jobs; erase them by id`,
  ],
  retention: [
    'log',
    name =>
      `the log of the queue ${name} ${exchanged}, and has a retention; erase there too, with ignoreRetention`,
  ],
  denied: [
    'log',
    name =>
      `the log of the queue ${name} ${exchanged}; repeat the erasure as a user that may erase there too`,
  ],
  silent: [
    'unchecked',
    name =>
      `the queue ${name} is unavailable, and ${exchanged}; repeat the erasure when it is available`,
  ],
  topic: [
    'topic',
    name =>
      `the events stay in the topic ${name} and in its other subscriptions, and a replay runs them again; delete its records, and erase in each subscription`,
  ],
  backup: [
    'backup',
    () =>
      'the restore points from before the erasure keep the data; repeat the erasure if you restore one',
  ],
  backupBehind: [
    'unchecked',
    () =>
      'the backup has no complete restore point since the erasure, so a restore may bring the data back; run klamm backup now',
  ],
  removedBroker: [
    'unchecked',
    name =>
      `a broker that was removed from the cluster still has replicas of the queue ${name}; destroy its disk, or repeat the erasure when it is back`,
  ],
  replaced: [
    'unchecked',
    () => 'the folder .replaced in the data directory has data from before a restore; delete it',
  ],
} as const satisfies Record<string, readonly [Remaining['kind'], (name: string) => string]>

export type Reason = keyof typeof reasons

export class RemainingCopies {
  readonly #erasedLogs = new Set<string>()
  readonly #places = new Map<string, { reason: Reason; topic: string; ids: Set<string> }>()

  add(reason: Reason, topic = '', id?: string): void {
    if (reason === 'retention' && this.#erasedLogs.has(topic)) return
    const key = `${reason} ${topic}`
    const place = this.#places.getOrInsertComputed(key, () => ({ reason, topic, ids: new Set() }))
    if (id !== undefined) place.ids.add(id)
  }

  /** For a job that the call erases after it was found. */
  dropJob(topic: string, id: string): void {
    for (const [key, place] of this.#places) {
      if (place.topic === topic && place.ids.delete(id) && place.ids.size === 0)
        this.#places.delete(key)
    }
  }

  /** For a queue in which the call has erased, whatever its retention. */
  dropLog(topic: string): void {
    this.#erasedLogs.add(topic)
    this.#places.delete(`retention ${topic}`)
  }

  list(): Remaining[] {
    return [...this.#places.values()].map(({ reason, topic, ids }) => {
      const [kind, describe] = reasons[reason]
      if (kind === 'topic') return { kind, message: describe(topic), topic }
      const queue = queueNameOf(topic)
      return {
        kind,
        message: describe(queue),
        ...(queue !== '' && { queue }),
        ...(ids.size > 0 && { ids: [...ids] }),
      }
    })
  }
}
