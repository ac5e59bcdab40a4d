// The `klamm.version` from which a cluster has each feature. Brokers write a new format, and
// clients rely on it, only from that level. The formats are in docs/internals/formats.md.

export const levels = {
  // Release 0.1.0.
  clientQuotas: 1,
  acls: 2,
  users: 2,

  // Release 0.2.0.
  /** The `klamm.*` configs, tagged fields and APIs of queues. */
  queues: 3,

  // Release 0.3.0.
  /** Job stores, whose logs hold batches of a new type. */
  stores: 4,
  /** Also tiered storage. */
  backup: 4,
  schemaRegistry: 4,
  /** Followers ask their leaders for pushes. */
  pushReplication: 4,
  /** A broker puts a journal in front of its segments. */
  journal: 4,

  // Release 0.4.0.
  /**
   * The controller stores whose clock is wrong, and stores have timers for the steps that begin to
   * wait before that verdict.
   */
  clockSkew: 5,
  /** Repairs of a backup, and incomplete restore points. */
  backupRepair: 5,
  /** A store tells dependents of a job's retry, with the message `retried`. */
  dependencyRetries: 5,
  /**
   * Stores route jobs and schedulers between their partitions, and keep track of all unfinished
   * jobs with an id.
   */
  routing: 5,
  /** Stores keep a cancellation or a signal for a job that arrives later. */
  earlyChanges: 5,
  /**
   * A delayed job can be moved from `Q.later` to its store in one step, with the headers
   * `klamm.if.offset` and `klamm.adoption`.
   */
  adoption: 5,
  /** The brokers create `Q.job-control` for the older clients that need it. */
  controlOnDemand: 5,
  /** Workers have the ends of a job's steps numbered. */
  numberedSteps: 5,
  /** A job's row refers to its data in the log. */
  payloadReferences: 5,
  /** Every broker that may lead a store counts its jobs. */
  jobStatistics: 5,
  /** A job's row says when it has left a state. */
  jobMoves: 5,
  filters: 5,
  debounce: 5,
  retryFrom: 5,
  state: 5,
  enqueue: 5,
  output: 5,
  versions: 5,

  // Release 0.5.0.
  /** Jobs can be erased, and index files be rewritten. */
  erasure: 6,
  /** Jobs that may have killed an instance are held. */
  heldJobs: 6,
  /** Signals are numbered and may be repeated, and a parent gets the error of its child. */
  replay: 6,
  /** Every way into a queue has all options of `add`. */
  admission: 6,
  /** Undos of steps, and what else came with them: `children`, `force` and `around`. */
  undo: 6,
  /** Stores record which output is void, and how far a handler has got with its log. */
  voidOutput: 6,
  /** `Q.job-events` reports dead jobs. */
  deadEvents: 6,
  /** `Q.later` is only an inbox: jobs leave it for the store at their commit. */
  inbox: 6,
  /** An ordinary topic can become a job store. */
  takeover: 6,
  /** `klamm.queue.origin` marks the copy of a queue. */
  queueOrigin: 6,
  /** Below it, a broker that ignores the queue's `retention` may lead it. */
  retention: 6,
  /** Brokers ping each other, and slow ones are demoted. */
  demotion: 6,
  /** The terms of a backup jump whenever its disks have moved. */
  backupWriter: 6,

  // Release 0.6.0.
  /** The cluster records an erasure, and the jobs that have got data from the erased ones. */
  erasureRecords: 7,
  /** A store owns the deduplication windows of its `Q.later`. */
  storeOwnsIds: 7,
  /** Stores keep a removal for a job that arrives later. */
  earlyRemoval: 7,
  /** A partition knows when a job in another one has taken an id. */
  latestJobs: 7,
  /** A step stores the classes that an earlier error did not match. */
  namesakes: 7,
  /** One wait takes a signal of any of several names. */
  anyEvent: 7,
  /** A failed attempt may state the delay of its retry. */
  retryAfter: 7,
  /** A job keeps what its worker's schemas have made of its values. */
  validations: 7,
  /** A job that a worker has no handler for waits for another build. */
  declining: 7,
  /** A job keeps the mode of its first step, and can be held at a step. */
  exactReplay: 7,
  /** The sources of settings are recorded; schedulers can be declared, paused and run. */
  declarations: 7,
  /** A topic can feed a queue. */
  subscriptions: 7,
  /** A worker states how long its completions may wait for a commit. */
  completionDelay: 7,

  // Release 0.7.0.
  /** Stores keep what two builds of a service need. */
  deploys: 8,
} as const

/** New clusters start at this level. */
export const newestLevel: number = Math.max(...Object.values(levels))

export type Features = Readonly<Record<keyof typeof levels, boolean>>

const featuresByLevel: Features[] = []

/** Which features a level has. All callers share the result. */
export function featuresAt(level: number): Features {
  featuresByLevel[level] ??= Object.fromEntries(
    Object.entries(levels).map(([feature, least]) => [feature, level >= least]),
  ) as Features
  return featuresByLevel[level]
}
