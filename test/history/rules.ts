// The anomalies that must not occur in a history, by name. A record is "known" once it has been
// acknowledged, or read by any process.

export const rules = {
  phantom: 'a consumer reads a value that no producer had sent yet',
  'aborted-read': 'a consumer reads a value whose send failed or whose transaction was aborted',
  altered: 'a consumed record differs from the record that was produced',
  'inconsistent-offsets': 'two values are read at one offset',
  duplicate: 'one value is read at two offsets',
  misplaced: 'a value is read at a different offset than the one acknowledged to its producer',
  'lost-write': 'an acknowledged value is never read, although consumers have passed its offset',
  unseen: 'an acknowledged value is missing from the final read of the partition',
  'torn-transaction':
    'some values of a transaction are read, and others are missing from the final read',
  'lost-transaction': 'all values of a committed transaction are missing from the final read',
  'inexact-copy': "a copier's output differs from the committed records of its input",
  'compaction-lost-latest':
    'the latest value of a key in a compacted topic is missing from the final read',
  'send-order': 'two values of one process are in the log in the reverse of their send order',
  'realtime-order': 'a value precedes a record that was acknowledged or read before it was sent',
  'poll-skip': 'a consumer skips a value that other consumers have read',
  'poll-backwards': 'a consumer goes back to an earlier offset without a new assignment',
  'end-regress': 'a client receives a lower end offset for a partition than it did before',
  'commit-regress': 'a group fetches, or starts at, an offset below its committed offset',
  'commit-too-far': 'a member commits or consumes past a value that was delivered to no member',
  'double-owner': 'two members own one partition in one generation of their group',
} as const satisfies Record<string, string>

export type RuleName = keyof typeof rules

export interface Finding {
  readonly rule: RuleName
  readonly partition: string
  /** A description of this occurrence. */
  readonly what: string
  /** The explanation lists the sends and reads of these values, and the reads at these offsets. */
  readonly values: readonly number[]
  readonly offsets: readonly number[]
  /** If not empty, the explanation lists only the events of these processes. */
  readonly processes: readonly string[]
}

/** Stores the first finding for each rule and partition, and counts all findings per rule. */
export class Findings {
  readonly counts = new Map<RuleName, number>()
  readonly examples: Finding[] = []
  readonly #seen = new Set<string>()

  add(
    rule: RuleName,
    partition: string,
    what: string,
    concerned: Partial<Pick<Finding, 'values' | 'offsets' | 'processes'>>,
  ): void {
    this.counts.set(rule, (this.counts.get(rule) ?? 0) + 1)
    const key = `${rule} ${partition}`
    if (this.#seen.has(key)) return
    this.#seen.add(key)
    const none = { values: [], offsets: [], processes: [] }
    this.examples.push({ rule, partition, what, ...none, ...concerned })
  }
}
