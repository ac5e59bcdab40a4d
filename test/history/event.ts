// The events of a history: the operations of client processes and their results, as one JSON object
// per line, in chronological order. Record values are numbers. Each is sent only once to its
// partition, and each process sends them in ascending order, so a log can be checked without
// storing the records that were sent.
//
// An operation starts with `invoke` and ends with `ok`, `fail` (it certainly had no effect) or
// `info` (its outcome is unknown). An operation that never ends also has an unknown outcome.
// A transaction is one operation.

/** `count` consecutive values from `value` on. `partition` is in Kafka's notation: `orders-3`. */
export type SentRun = readonly [partition: string, value: number, count: number]
/** `count` records whose offsets and values both increase by one from each record to the next. */
export type PolledRun = readonly [partition: string, offset: number, value: number, count: number]
export type PartitionOffset = readonly [partition: string, offset: number]

interface Happening {
  /**
   * Identifies one client instance. A client that is replaced after a send with an unknown outcome
   * continues as a new process.
   */
  readonly process: string
  /** The time since the start of the history. */
  readonly atMs: number
}

export interface Invoke extends Happening {
  readonly event: 'invoke'
  /** The operation's ID, unique within the history. */
  readonly op: number
  readonly sends?: readonly SentRun[]
  /** The sends are one transaction: `ok` means committed, and `fail` aborted. */
  readonly isTransaction?: true
  /** The offsets that a group member commits. Each is the next offset to read. */
  readonly commits?: readonly PartitionOffset[]
  /** The operation queries the committed offsets of this group. */
  readonly asksGroup?: string
  /** The operation queries the end offsets of partitions. */
  readonly asksEnds?: true
}

export interface Ok extends Happening {
  readonly event: 'ok'
  readonly op: number
  /** The offset of the first record of each `SentRun`, or -1 if the broker did not return it. */
  readonly offsets?: readonly number[]
  /** The offsets that a query returned. */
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
  /** The positions of records whose key, value, headers or timestamp differ from those sent. */
  readonly altered?: readonly PartitionOffset[]
}

/**
 * The process starts reading these partitions. Any previous position is reset to the start of the
 * log, or to its group's committed offset. A new group starts at the earliest offset.
 */
export interface Assign extends Happening {
  readonly event: 'assign'
  readonly partitions: readonly string[]
  readonly group?: string
  /**
   * The client may rewind or skip ahead around a rebalance, so order is checked only for its group
   * as a whole.
   */
  readonly isLoose?: true
  /** When a commit is rejected, the client rejoins the group and retries the same commit. */
  readonly commitsAgain?: true
}

/** A member has received its full assignment for this generation from the coordinator. */
export interface Own extends Happening {
  readonly event: 'own'
  readonly group: string
  readonly generation: number
  readonly partitions: readonly string[]
}

/** Sending has finished, and the process has read each of these partitions to its end. */
export interface Complete extends Happening {
  readonly event: 'complete'
  readonly partitions: readonly string[]
}

/**
 * These partitions are compacted, so only the last record of each key must remain. Values have the
 * same key if they are equal modulo `keyCount`. This event precedes all sends to the partitions.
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

/** The process has closed or crashed, so its pending operations never complete. */
export interface End extends Happening {
  readonly event: 'end'
}

export type HistoryEvent =
  Invoke | Ok | NotOk | Poll | Assign | Own | Complete | Compact | Copy | End
