// Size and time limits of job queues, each with its reason.

const hourMs = 3_600_000
const dayMs = 24 * hourMs
export const yearMs = 365 * dayMs

/**
 * The maximum size of a job's data, result or progress value. Even with its headers, the record
 * then stays within the default batch limit of 1 MiB.
 */
export const maxPayloadBytes = 1_000_000

/** The maximum length of a job id, job name, ordering key or scheduler id, in characters. */
export const maxLabelLength = 256

/**
 * `max.message.bytes` of a queue's schedule topic and dead letter topic. Brokers copy a failed job
 * to the former to retry it later, or to the latter if it has failed permanently. The limit leaves
 * room for the headers that brokers add to the copy.
 */
export const maxCopyBytes = 2 * 1024 * 1024

/** Progress and results are kept for `eventRetentionMs`, or until they fill this size. */
export const eventRetentionBytes = 64 * 1024 * 1024

export { defaultDedupMs } from '@klamm/protocol/jobs'

/** The option `headers` of one job. They are read with each claim, so they must be small. */
export const maxHeaders = 100
export const maxHeaderBytes = 64 * 1024

/**
 * How long an aborted handler has to clean up. After that, the attempt ends even if the handler is
 * still running.
 */
export const abortGraceMs = 1_000

/**
 * How long an aborted handler that goes on keeps its slot and its key. Its attempt lasts as long
 * after a timeout, and while a step with an undo is running, which must come after its effect.
 */
export const longGraceMs = 30_000

/**
 * How long a handler that runs in a worker thread has to react to its abort signal before the
 * thread is terminated.
 */
export const threadGraceMs = 100

/**
 * How long a job may continue in a thread in which an earlier job's callback has thrown. It then
 * starts again in a new thread, within the same attempt.
 */
export const strayGraceMs = 30_000

/** How long a thread may take to start and import the handler's module. */
export const threadStartMs = 60_000

/**
 * How often one attempt starts again in another thread, because something that an earlier job left
 * behind has ended its thread.
 */
export const maxThreadInterruptions = 3

/**
 * The maximum concurrency for a handler that runs in worker threads, where each running job needs
 * its own thread.
 */
export const maxThreads = 256

export const maxConcurrency = 100_000

/** The longest delay that Node's timers support. */
export const maxTimerMs = 2 ** 31 - 1

/**
 * The largest allowed `limit` option of the methods that list jobs. These methods hold all listed
 * jobs in memory.
 */
export const maxListed = 10_000

export const maxBatchSize = 10_000

export const defaultWaitMs = 300_000

/**
 * How long a request for jobs waits at a broker if it also serves to notice that the broker has
 * gone silent. That takes 1.8 s more, so a longer wait would outlast the 3 s in which the broker is
 * replaced.
 */
export const shortPollMs = 900

/** How long the other requests wait. It decides what an idle queue costs. */
export const longPollMs = 30_000

/** The waiting requests on one connection. A broker stops reading a connection at 128 requests. */
export const pollsPerConnection = 100

/**
 * How long a worker without free slots waits before it asks a partition for cancellations. Most
 * jobs end sooner, and save that request.
 */
export const listenDelayMs = 50

/** The default of `completionDelay`: how long the end of a job may wait to share a commit. */
export const outcomeWaitMs = 25

/**
 * How long the confirmation of a completion may wait for the response with the next job, if no
 * listener needs it. It is also the highest `completionDelay`.
 */
export const confirmationWaitMs = 5_000

/** How often a running handler's waits are checked, in case the leader's hint has been lost. */
export const stepPollMs = 5_000

/**
 * How long a job that has returned waits for the queue and the serializer of a job that it has
 * invoked without an await. Well below the time that `close` gives to running jobs.
 */
export const lateInvokeMs = 10_000

/** The suspended jobs that are kept for each thread, and so replayed if it is terminated. */
export const maxSuspendedPerThread = 1_000

/** How long a change to a job store is retried: as long as a producer retries a record. */
export const deliveryMs = 120_000

/**
 * The size of the unconfirmed changes of one `Queue` at which it refuses further calls, so that an
 * outage of the brokers does not use up the application's memory.
 */
export const maxPendingLength = 256 * 1024 * 1024

/** How long the leader of a queue that was just migrated may not know that yet. */
export const upgradeLagMs = 10_000

/** The requests to each partition for one page of a listing, which bounds the work of a filter. */
export const maxPageRounds = 20

/**
 * The minimum time that `close` waits for the last jobs and events to be stored, even if its own
 * timeout has expired.
 */
export const minFlushMs = 2_000

/** How long `job.write` collects values, because a commit for each token would be too dear. */
export const outputLingerMs = 40

/** The length of a job's unconfirmed output at which `job.write` makes the handler wait. */
export const outputBufferLength = 256 * 1024

/** The readers of output of one `Queue`. Each holds a page of it. */
export const maxOutputReaders = 10_000

/** How long a reader of output waits for a job that is on its way from an outbox or transaction. */
export const earlyJobMs = 60_000

/**
 * How long it waits for a chosen id that it has never seen, and that another process may have put
 * into an outbox. A browser never repeats a refused request, so it waits as long as proxies allow.
 */
export const unknownJobMs = { program: 3_000, browser: 25_000 } as const

/**
 * When a browser reconnects to an event stream, and how often an idle one gets a comment: proxies
 * close a connection that is silent for 30 or 60 s.
 */
export const eventStreamMs = { reconnect: 1_000, heartbeat: 15_000 } as const

/**
 * For how long a worker starts the further jobs of a key that came with one claim. They count as
 * active meanwhile, and neither a pause nor another key's turn can come between them.
 */
export const keyRunMs = 50

/** The delays before the jobs that a handler adds are sent again, if the disk was too full. */
export const fullDiskBackoff = { initialMs: 500, maxMs: 10_000 } as const

/**
 * How many jobs, and how much of their data, a worker keeps outside its slots while they wait for
 * disk space. All of them run again if the worker stops.
 */
export const fullDiskHold = { jobs: 1_000, length: 16 * 1024 * 1024 } as const

/** How long opening a queue waits for its declaration, which then continues in the background. */
export const declareWaitMs = { unchanged: 1_000, changed: 10_000 } as const

/** The most heartbeats between two attempts to set a declared scheduler with a lasting problem. */
export const maxSkippedHeartbeats = 20

/** A broker's time that took longer to arrive is read again: it would make a process older. */
export const maxClockReadMs = 250

/** The queues for which a process remembers its own declarations. */
export const maxRememberedQueues = 10_000

/** The delay of a held job, if its store cannot keep it waiting. */
export const heldDelayMs = 60_000

/** The longest delay of a released job that the leader of every release accepts: one day. */
export const portableDelayMs = 86_400_000

/** The delay of a job that a worker has no handler for, if its store cannot keep it waiting. */
export const unknownJobDelayMs = 5_000
