// The keys of a job store's rows. They are a stored format (docs/reference/job-store.md), so every
// character is written out here, and none follows from a name in the code.
//
// Each kind of row has one owner, the only file that writes or deletes such rows. Any file may read
// them. The exceptions are `rules/repair.ts` and `bullmq/core/obliterate.ts`, which start a table
// afresh. `scripts/job-owners.test.ts` checks the `Owner:` lines here and in `meta.ts`.

import { jobLimits } from '@klamm/protocol/jobs'
import { digits, quoted } from '../table/core/key-parts.ts'

/** How each kind of key begins. The comments give the rest of the key, and then the value. */
export const kinds = {
  // Owner: state/meta.ts
  /** Nothing. `Meta`. */
  meta: 'M',

  // Owner: state/job.ts
  /** Job number. `Job`. */
  job: 'j',
  /** Job number, one of `details`, and a name or number. */
  detail: 'n',

  // Owner: state/payloads.ts
  /** Job number. The job's data or its offset, with the key and headers of its record. */
  payload: 'p',
  /** Job number. The result of a completed job. It outlasts the job while it has a `reader`. */
  result: 'r',

  // Owner: state/result-readers.ts
  /** Job number, its start, the id of a dependent, reference. `ResultReader`. */
  reader: 'V',

  // Owner: state/output.ts
  /**
   * Job number, and then: `v` and the count of values so far, for the attempt, step and values of
   * one write; `s` and a step's name, for its last attempt; or `k` and their length so far, for the
   * hashes of values that a replay must not write again. For `void-output.ts`: `c` and a step's
   * name, for the spans of its last call; `m` and a number, for a span that the handler has gone
   * past, with its marks; or `x` and a number, for a void span.
   */
  output: 'O',

  // Owner: state/states.ts
  /** Group, `declinedPart`, `versionPart`, priority, sequence. The job number. */
  waiting: 'w',
  /** Sequence. The number of a waiting job with a group or a priority, to list it by its age. */
  arrival: 'o',
  /** As `waiting`, for those of its jobs that continue an attempt after a wait. */
  continuing: 'W',
  /** Job number. The id and the label of its worker, and its version if it has one. */
  active: 'a',
  /** Job number, for this one and the next. */
  blocked: 'b',
  suspended: 'u',
  /** `Job.at` and the job number, for this one and the next three. */
  delayed: 'd',
  completed: 'c',
  cancelled: 'k',
  dead: 'x',
  /** `versionPart`, job number. A cancelled job that no worker has been told of. */
  skipped: 'K',
  /** Job id, job number. An unfinished job whose id a later one has taken. */
  earlier: 'I',
  /** Job number. A delayed job that `rules/crash-holds.ts` holds. */
  held: 'Y',

  // Owner: state/versions.ts
  /** Version. The number of jobs that wait with it. */
  version: 'N',

  // Owner: state/declined.ts
  /** `declinedPart`, version, job name; or `h`, job name, `StepHold`. How many such jobs wait. */
  declined: 'D',

  // Owner: state/ids.ts
  /** Job id. The number of the latest job with it, and its reservation. */
  id: 'i',
  /** The `once` token of an `add`. A reservation without a job. */
  token: 'i!',
  /** Job id. The number of a job with dependencies, whose id a later job may have taken. */
  dependent: 'f',

  // Owner: state/waiter-rows.ts
  /** List, position. The `Links` of a step or a flow that waits for the job with that list. */
  waiter: 'A',

  // Owner: state/id-facts.ts
  /** One of `facts`, job id. When the fact expires, and its value. */
  fact: 'l',

  // Owner: state/groups.ts
  /** Group name. `Group`. */
  group: 'g',
  /** `declinedPart`, `versionPart`, turn. A group that may start a job; they do in this order. */
  turn: 't',
  /** As `turn`, for those of its groups that have a `continuing` job. */
  continuingTurn: 'T',

  // Owner: state/key-state.ts
  /** Order key. When its state was set, when it expires or 0, when its timer is due, the value. */
  keyState: 'S',

  // Owner: state/statistics.ts
  /**
   * Nothing, for `StatisticsHead`. Or `o` for the open minute, or `h`, `d` or `w` and the start of
   * an interval; and then a name's slot. Cells and their values in turns.
   */
  statistics: 'H',

  // Owner: state/timers.ts
  /**
   * Time, and the key of the row that needs attention then. For an id, its key is the value; for a
   * step, see `rules/step-times.ts`.
   */
  timer: 'e',

  // Owner: state/outbox.ts
  /** Target, sequence. The message. */
  outbox: 'm',

  // Owner: rules/inbox.ts
  /** Source partition. The last sequence that was received from its outbox. */
  inbox: 'v',

  // Owner: rules/dependencies.ts
  /** Job id, reference. The end of a dependency that arrived before its dependent. */
  early: 'y',

  // Owner: rules/related-jobs.ts
  /** The hash of an erased name, the number of an erased job, an index. `RelatedJob`. */
  related: 'R',

  // Owner: rules/schedulers.ts
  /** Scheduler id. `Scheduler`. */
  scheduler: 'h',

  // Owner: rules/declared-schedulers.ts
  /** Nothing. `SchedulerDeclaration`. */
  declaration: 'C',

  // Owner: state/subscription.ts
  /** Nothing. The list of `SubscribedBuild`. */
  subscribed: 'F',
  /** Nothing. The names for which any build has had a handler. */
  everHandled: 'Fh',
  /** Job name, job number. A job with `Extras.isSetAside`. */
  setAside: 'G',

  // Owner: state/passed-over.ts
  /** Its number. `Period`. */
  period: 'Fp',

  // Owner: rules/sessions.ts
  /** Session name. The sequence and the results of its last request. */
  session: 's',

  // Owner: serving/intake.ts
  /** Producer id, a space, offset. A batch of a transaction whose records are not jobs yet. */
  transaction: 'z',

  // Owner: bullmq/core/obliterate.ts
  /** What the next four have in common. */
  bullmq: 'B',

  // Owner: bullmq/core/deduplication.ts
  /** Deduplication id. The job that holds it, and until when. */
  bullmqDeduplication: 'Bd',

  // Owner: bullmq/core/metrics.ts
  /** `completed` or `failed`. The data points, newest first. */
  bullmqMetrics: 'Bm',

  // Owner: bullmq/core/schedulers.ts
  /** The time of its next job, scheduler id. */
  bullmqNext: 'Bn',
  /** Scheduler id. `StoredScheduler`. */
  bullmqScheduler: 'Bs',

  // Owner: bullmq/core/events.ts
  /** Time, the number of the last event, count. A run of BullMQ's events. */
  event: 'E',

  // Owner: bullmq/core/priorities.ts
  /** Priority. The number of jobs that wait with it. */
  priority: 'P',

  // Owner: forwarding/core/forwarded.ts
  /** A partition of another topic of the queue. The next offset, and the sender's leader epoch. */
  forwardedPosition: 'vf',

  // Owner: migration/core/imports.ts
  /** A dead letter topic. The next offset to import. Without a topic: the migration has ended. */
  importedPosition: 'vd',

  // Owner: migration/core/share-state.ts
  /** Source, last offset. A range of the share group's last state, during a migration. */
  shared: 'q',
} as const

/** The rows that belong to one job, with the rest of the key and the value. */
export const details = {
  /** The start. `JobAttempt`, for each of the last failed attempts. */
  attempt: 'a',
  /** One of `childSetKeys`, and BullMQ's key of the child. `BullmqChild`. */
  child: 'c',
  /** Reference. `JobDependency`. */
  dependency: 'd',
  /** Nothing. The last error and its stack; for a dead job also its fields. */
  error: 'e',
  /** Nothing. `BullmqFailure`. */
  failure: 'f',
  /** Name; from level 6 also its number. The value of a signal that has come before its step. */
  signal: 'g',
  /** The start, and an index. A value of `keepValidation`. */
  validation: 'k',
  /** Line number. The time and the text. */
  log: 'l',
  /** Nothing. The last progress. */
  progress: 'p',
  /** Nothing. The `RelatedJob` of each job that it has enqueued. */
  enqueued: 'q',
  /** Name. `JobStep`. */
  step: 's',
  /** Nothing. The jobs that depend on this one. */
  dependents: 't',
  /** The name of a step. `UndoRow`. */
  undo: 'u',
  /** Nothing. `DeferredEnd`. */
  deferredEnd: 'v',
  /** The name of a step. `FormerChild`. */
  formerChild: 'w',
} as const

/** Described in `id-facts.ts`. */
export const facts = {
  backlog: 'b',
  cancelled: 'c',
  undeclared: 'd',
  earlier: 'e',
  hold: 'h',
  intent: 'i',
  keptCancel: 'k',
  scheduled: 'l',
  override: 'o',
  placed: 'p',
  retry: 'r',
  keptSignals: 's',
  tick: 't',
  putOff: 'u',
  window: 'w',
  removed: 'x',
} as const

/** Ends the `source` of the operation `feed` if an inbox sends it. */
export const inboxSourceSuffix = ':inbox'

export const childSetKeys = { unprocessed: '0', processed: '1', ignored: '2', failed: '3' } as const

export function detailKey(job: number, detail: keyof typeof details, name = ''): string {
  return kinds.detail + digits(job) + details[detail] + name
}

/** The prefix of a group's waiting jobs, or of those with one priority. */
export function waitingPrefix(group: string, priority?: number): string {
  const prefix = group === '' ? `${kinds.waiting}""` : kinds.waiting + quoted(group)
  return priority === undefined ? prefix : prefix + priorityPart(priority)
}

export function priorityPart(priority: number): string {
  return digits(priority + jobLimits.priority).slice(4)
}

/** The prefix of those of a group's waiting jobs that continue an attempt. */
export function continuingPrefix(group: string): string {
  return kinds.continuing + quoted(group)
}

export function stateKey(key: string): string {
  return kinds.keyState + quoted(key)
}
