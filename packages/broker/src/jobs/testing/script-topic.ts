// The topic of a subscription in the rules' scripts. It has one partition, and does the work of
// `TopicFeed` and `TopicReader` on the command `read`.

import { present } from '@klamm/base'
import { addLateEvents, nextLateRead, reviewPassedOver } from '../rules/late-events.ts'
import { type Absences, endAbsentBuilds, sweepUnhandled } from '../rules/subscribers.ts'
import { addEvents, type TopicEntry } from '../rules/subscribing.ts'
import type { SourceTopic, Store } from '../state/store.ts'

export const source: SourceTopic = {
  topic: 't',
  topicId: 't',
  leaders: [{ brokerId: 1, epoch: 0 }],
}

export class ScriptTopic {
  readonly #entries: TopicEntry[] = []
  #absences: Absences = new Map()

  /** Appends events with one key and these names. It reads up to `late` records again. */
  read(store: Store, names: readonly string[], late: number, compacts: readonly string[]): void {
    const [own, entries] = [present(store.meta.subscription, 'subscribe first'), this.#entries]
    for (const name of names) {
      const job = { id: `${name}${entries.length}`, name, data: null, rules: { group: 'k' } }
      const event = { job, timestamp: store.nowMs, error: undefined }
      entries.push({ partition: 0, nextOffset: entries.length + 1, leaderEpoch: 0, event })
    }
    for (const [i, { event, ...gap }] of entries.entries())
      if (compacts.includes(event?.job.id ?? '')) entries[i] = gap
    this.#absences = endAbsentBuilds(store, this.#absences, store.monotonicMs)
    sweepUnhandled(store, undefined)
    reviewPassedOver(store, own)
    for (let count = 0; count < late; count++) {
      const read = nextLateRead(store, own)
      if (read) addLateEvents(store, own, read, entries.slice(read.offset, read.offset + 1))
    }
    addEvents(store, own, entries.slice(own.offsets[0]))
  }
}
