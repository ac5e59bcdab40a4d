// What client processes did and were told, as the lines of a history: one JSON object each, in the
// order in which things happened. Values are numbers. Each is sent once to its partition, and a
// process sends ascending ones: so a log can be checked without keeping what was sent.
//
// An operation begins (`invoke`) and ends `ok`, `fail`: it surely had no effect, or `info`: nobody
// knows. One that never ends is as unknown. A transaction is one operation.

/** `partition` is written as Kafka writes it: `orders-3`. */
export type SentRun = readonly [partition: string, value: number, count: number]
/** Offsets and values both go up by one. */
export type PolledRun = readonly [partition: string, offset: number, value: number, count: number]
export type PartitionOffset = readonly [partition: string, offset: number]

interface Happening {
  /** One client object. Who does not know what became of a send begins anew, as another one. */
  readonly process: string
  /** Since the history began. */
  readonly atMs: number
}

export interface Invoke extends Happening {
  readonly event: 'invoke'
  /** Another number for each operation of a history. */
  readonly op: number
  readonly sends?: readonly SentRun[]
  /** The sends are one transaction: `ok` means committed, and `fail` aborted. */
  readonly isTransaction?: true
  /** By a member of a group, which says what it will have read. */
  readonly commits?: readonly PartitionOffset[]
  /** Asks what the group has committed. */
  readonly asksGroup?: string
  /** Asks for the ends of partitions. */
  readonly asksEnds?: true
}

export interface Ok extends Happening {
  readonly event: 'ok'
  readonly op: number
  /** Of the first record of each run that was sent; -1 when the broker has no more details. */
  readonly offsets?: readonly number[]
  /** What was asked for. */
  readonly told?: readonly PartitionOffset[]
}

export interface NotOk extends Happening {
  readonly event: 'fail' | 'info'
  readonly op: number
  readonly error: string
}

export interface Poll extends Happening {
  readonly event: 'poll'
  readonly polled: readonly PolledRun[]
  /** Places of records that are not as they were sent: key, value, headers or time. */
  readonly altered?: readonly PartitionOffset[]
}

/**
 * The process reads these from now on, and none of them where it was before: at the beginning, or
 * where its group has committed. All groups begin at the beginning.
 */
export interface Assign extends Happening {
  readonly event: 'assign'
  readonly partitions: readonly string[]
  readonly group?: string
  /** The client goes back, or on, by itself around a rebalance: only its group is held to order. */
  readonly isLoose?: true
  /** When a commit is refused, the client joins again and commits the same anew. */
  readonly commitsAgain?: true
}

/** The coordinator has told a member all that it owns in this generation. */
export interface Own extends Happening {
  readonly event: 'own'
  readonly group: string
  readonly generation: number
  readonly partitions: readonly string[]
}

/** Everything was sent, and the process has read all of these partitions, to their end. */
export interface Complete extends Happening {
  readonly event: 'complete'
  readonly partitions: readonly string[]
}

/**
 * These partitions are compacted: the last record of each key stays. Values have the same key when
 * they are equal modulo `keyCount`. Said before anything is sent there.
 */
export interface Compact extends Happening {
  readonly event: 'compact'
  readonly partitions: readonly string[]
  readonly keyCount: number
}

/** A copier writes each committed record of one partition to another, exactly once and in order. */
export interface Copy extends Happening {
  readonly event: 'copy'
  readonly from: string
  readonly to: string
}

/** Closed or crashed: what it had begun never ends. */
export interface End extends Happening {
  readonly event: 'end'
}

export type HistoryEvent =
  | Invoke
  | Ok
  | NotOk
  | Poll
  | Assign
  | Own
  | Complete
  | Compact
  | Copy
  | End
