// The anomalies that must not occur in a history, by name. A record is "known" once it has been
// acknowledged, or read by any process.

export const rules = {
  phantom: 'a value is read that nobody had sent by then',
  'aborted-read': 'a value is read whose send failed or whose transaction was aborted',
  altered: 'a record is not as it was sent',
  'inconsistent-offsets': 'two values are read at one offset',
  duplicate: 'one value is read at two offsets',
  misplaced: 'a value is read elsewhere than where its sender was told',
  'lost-write': 'an acknowledged value is read by nobody, though readers passed its place',
  unseen: 'an acknowledged value is not there when everything is read at the end',
  'torn-transaction': 'some values of a transaction are read, and others are missing at the end',
  'lost-transaction': 'no value of a committed transaction is there at the end',
  'inexact-copy': "a copier's output differs from the committed records of its input",
  'compaction-lost-latest': 'of a key of a compacted topic the last value is not there at the end',
  'send-order': 'of two values of one process the later one comes first in the log',
  'realtime-order': 'a value goes before what was known when its send began',
  'poll-skip': 'a reader passes over a value that others have read',
  'poll-backwards': 'a reader comes to a place where it has been, without being assigned anew',
  'end-regress': 'who asks for the end of a partition is told an earlier one than before',
  'commit-regress': 'a group has, or begins at, an offset before what it had committed',
  'commit-too-far': 'a member commits or goes on beyond a value that no member has been given',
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
