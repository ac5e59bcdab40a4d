// A `Draft` lets a request handler read its own changes to a consumer group before they are in the
// log. `write` queues a record for appending, and also applies the record to the in-memory group.
// Disposing of the draft undoes those in-memory changes, because a change may become permanent only
// after the append has succeeded.
//
// Copying the group would achieve the same, but its cost would grow with the size of the group.

import type { Effects } from '../effects.ts'
import type { ConsumerGroup } from './group.ts'
import type { ConsumerGroupRecord } from './records.ts'

/** A consumer group record without its group id. */
type RecordWithoutGroupId<R = ConsumerGroupRecord> = R extends unknown ? Omit<R, 'groupId'> : never

export class Draft implements Disposable {
  /** The group's state, including the records that the current operation has written so far. */
  readonly group: ConsumerGroup
  readonly effects: Effects
  readonly #undo: ConsumerGroupRecord[] = []

  constructor(group: ConsumerGroup, effects: Effects) {
    this.group = group
    this.effects = effects
  }

  write(written: RecordWithoutGroupId): void {
    const record = { ...written, groupId: this.group.groupId }
    this.#undo.push(this.group.replay(record))
    this.effects.append(record)
  }

  [Symbol.dispose](): void {
    for (const record of this.#undo.reverse()) this.group.replay(record)
  }
}
