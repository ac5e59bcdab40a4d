// The keys of a job store's rows. They are a stored format: see docs/reference/job-store.md.

/** The first character of each kind of key, and what follows it. */
export const kinds = {
  /** Nothing. The store's counters; every commit writes it. */
  meta: 'M',
  /** Job number. */
  job: 'j',
  payload: 'p',
  result: 'r',
  /** Job number, one of `details`, and a name or number. */
  detail: 'n',
  /** Job id. */
  id: 'i',
  /** Job id. The number of a job with dependencies, whose id a later job may have taken. */
  dependent: 'f',
  /** Job number. A cancelled job that no worker has been told of. */
  skipped: 'K',
  /** Group, priority, sequence. */
  waiting: 'w',
  /** Sequence. Only for waiting jobs that have a group or a priority. */
  arrival: 'o',
  /** Job number. */
  active: 'a',
  blocked: 'b',
  suspended: 'u',
  /** Time, job number. */
  delayed: 'd',
  completed: 'c',
  cancelled: 'k',
  dead: 'x',
  /** Group name. */
  group: 'g',
  /** Turn. The groups that may start a job, in the order in which they do. */
  turn: 't',
  /** Time, and the key of the row that needs attention then. An id's key is the value. */
  timer: 'e',
  /** Scheduler id. */
  scheduler: 'h',
  /** Session name. */
  session: 's',
  /** Target, sequence. */
  outbox: 'm',
  /**
   * Source. The last sequence that was received from another partition's outbox. With `f`
   * or `d` before the source: the position in another topic of the queue, or among its dead
   * letters.
   */
  inbox: 'v',
  /** The kind of note, job id. */
  note: 'l',
  /** Source, last offset. A range of the share group's last state, during an upgrade. */
  shared: 'q',
  /** Job id, reference. The end of a dependency that arrived before its dependent. */
  early: 'y',
  /** Producer id, offset. A batch of a transaction whose records are not jobs yet. */
  transaction: 'z',
  /** In a BullMQ queue: its schedulers, deduplication keys and metrics; see `bullmq/lists.ts`. */
  bullmq: 'B',
  /** Time, the number of the last event, count. A run of BullMQ's events. */
  event: 'E',
  /** Priority. In a BullMQ queue, the number of jobs that wait with it. */
  priority: 'P',
} as const

export const details = {
  attempt: 'a',
  child: 'c',
  dependency: 'd',
  error: 'e',
  failure: 'f',
  signal: 'g',
  log: 'l',
  progress: 'p',
  step: 's',
  dependents: 't',
} as const

/** Sorts after whatever can follow a prefix. */
export const end = '~'

export const digitCount = 8

/** Encodes an integer below 2^48, such that the texts sort as the numbers do. */
export function digits(number: number): string {
  const high = Math.floor(number / 0x1000000)
  const low = number - high * 0x1000000
  return String.fromCharCode(
    48 + (high >> 18),
    48 + ((high >> 12) & 63),
    48 + ((high >> 6) & 63),
    48 + (high & 63),
    48 + (low >> 18),
    48 + ((low >> 12) & 63),
    48 + ((low >> 6) & 63),
    48 + (low & 63),
  )
}

/** Decodes the number at `at`; by default the one with which the text ends. */
export function numberAt(text: string, at: number = text.length - digitCount): number {
  let number = 0
  for (let i = at; i < at + digitCount; i++) number = number * 64 + text.charCodeAt(i) - 48
  return number
}

/** Encodes a user's text. The result has no line feed, and is not a prefix of another one. */
export function quoted(text: string): string {
  return JSON.stringify(text)
}

export function detailKey(job: number, detail: keyof typeof details, name = ''): string {
  return kinds.detail + digits(job) + details[detail] + name
}
