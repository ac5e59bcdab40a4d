// A `Draft` lets an operation on a consumer group read its own writes. Each record is applied to
// the group when it is written, and undone when the operation ends. This way `decide`, which
// computes an operation's records, has no side effects, yet the group is never copied: the cost of
// an operation depends on its records rather than on the size of the group.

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
