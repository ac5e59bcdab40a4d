// The workers that a leader knows, with their claims. One lease covers all claims of a worker. It
// is not stored while the worker is connected: a new leader starts a full one.

import { murmur2, TransientMap } from '@klamm/base'
import { type Claim, type ClaimJobsResult, failureWorkerPrefix } from '@klamm/protocol/jobs'
import {
  brokerOfWorker,
  hasBrokerThread,
  ownerOfWorker,
  suspicions,
} from '@klamm/protocol/suspicion'
import type { Ending } from './job.ts'

/** The ids of the workers that are members of the queue's share group. */
export const shareWorkerPrefix = 'share-member:'

export interface Worker {
  readonly id: string
  /** Of its id, for the rows that name many workers. */
  readonly hash: number
  /** Shown with its jobs. */
  readonly label: string
  /** The broker that ends with the worker's process. */
  readonly instance: number | undefined
  /** Whether that broker goes on while a handler blocks the worker's event loop. */
  readonly hasBrokerThread: boolean
  /** The highest version of the jobs that it takes. */
  readonly version: number
  /** Whether it has an `onFailure` handler. */
  readonly handlesFailures: boolean
  /** See `ClaimJobsBody.build`. */
  build: number | undefined
  /** See `ClaimJobsBody.since`. */
  since: number | undefined
  /** Some of the job names that it has no handler for. */
  unknownNames: Set<string> | undefined
  /** How many jobs were declined by it or for it. */
  declined: number
  /** The value of the rows that list its jobs as active. */
  readonly row: string
  /** Of its latest request. */
  sequence: number
  /** How many claims it may have. */
  capacity: number
  /** Jobs with a higher suspicion are left for other workers. */
  maxSuspicion: number
  /** See `ClaimJobsBody.followers`. Undefined if it does not use state. */
  followers: number | undefined
  /** When its lease ends, on the monotonic clock. */
  expiresMs: number
  /** While its instance is silent: when its short lease ends, on that clock. */
  silentUntilMs: number | undefined
  /** When this leader inherited it, or last lost its connection, on that clock. */
  unheardSinceMs: number | undefined
  /** When it last got jobs, on the monotonic clock. */
  servedMs: number
  /** Why the lease is about to end, if the connection has closed. */
  isDisconnected: boolean
  /** False for the worker of an earlier leader, until its first request. */
  hasCalled: boolean
  /** The start of each claim, by job number. */
  readonly claims: TransientMap<number, number>
  /** How many of its jobs may have crashed a worker, and whether one must run alone. */
  suspects: number
  hasAlone: boolean
  /** Whether it reports the cancellation of jobs that no worker had. */
  wantsSkipped: boolean
  /** Lost claims that it has not been told of. */
  revoked: ClaimJobsResult['revoked'][number][]
  /** Its jobs of which a wait has ended, until it is told. */
  stepped: Set<number> | undefined
  /** Whether it may get a job that is being undone. */
  canUndo: boolean
  /** Those of `claims` that it is asked to end. Each response lists them. */
  stopping: Map<number, number> | undefined
  /** By job number, oldest first: the keys that its cancelled claims keep. */
  keptKeys: Map<number, string> | undefined
}

/** What a share consumer has written to its queue's events about an attempt. */
export interface Report extends Pick<Ending, 'result' | 'error'> {
  /** Without it, `error` says why a completed job lacks its result. */
  readonly hasFailed?: boolean | undefined
}

export function isShareMember(worker: Worker | undefined): boolean {
  return worker?.id.startsWith(shareWorkerPrefix) === true
}

export class Workers {
  readonly byId = new Map<string, Worker>()
  /** The workers whose requests should stop waiting. The driver clears it. */
  readonly notified = new Set<Worker>()
  /** By job number: the reports for jobs that share consumers are about to acknowledge. */
  readonly results = new Map<number, Report>()
  /** By job number: when a running job has last reported progress, a log line, output or a step. */
  readonly reportedAt = new Map<number, number>()
  /** The numbers of the active jobs that wait for disk space to enqueue or invoke others. */
  readonly needSpace = new Set<number>()
  /** The numbers of the stalled jobs of BullMQ that the last claim had to pass over. */
  readonly heldStalled: number[] = []
  readonly #byJob = new TransientMap<number, Worker>()

  open(id: string, label: string, expiresMs: number, version = 0): Worker {
    let worker = this.byId.get(id)
    if (worker === undefined) {
      worker = {
        id,
        hash: murmur2(Uint8Array.from(id, each => each.charCodeAt(0))) >>> 0,
        label,
        instance: brokerOfWorker(id),
        hasBrokerThread: hasBrokerThread(id),
        version,
        handlesFailures: id.startsWith(failureWorkerPrefix),
        build: undefined,
        since: undefined,
        unknownNames: undefined,
        declined: 0,
        row: JSON.stringify(version === 0 ? [id, label] : [id, label, version]),
        sequence: -1,
        capacity: 0,
        maxSuspicion: suspicions.alone,
        followers: undefined,
        expiresMs,
        silentUntilMs: undefined,
        unheardSinceMs: undefined,
        servedMs: Number.NEGATIVE_INFINITY,
        isDisconnected: false,
        hasCalled: false,
        claims: new TransientMap(),
        suspects: 0,
        hasAlone: false,
        wantsSkipped: false,
        revoked: [],
        stepped: undefined,
        canUndo: false,
        stopping: undefined,
        keptKeys: undefined,
      }
      this.byId.set(id, worker)
    }
    return worker
  }

  /**
   * Ends the leases that this leader has granted to an earlier process of the worker's instance.
   * Only one process at a time owns a broker, so that one has ended. Returns whether there was any.
   */
  expirePredecessors({ id, instance }: Worker, monotonicMs: number): boolean {
    const owner = ownerOfWorker(id)
    if (owner === undefined) return false
    const ended = [...this.byId.values()].filter(
      each =>
        !each.hasCalled &&
        each.instance === instance &&
        (ownerOfWorker(each.id) ?? owner) !== owner,
    )
    for (const each of ended) each.expiresMs = monotonicMs
    return ended.length > 0
  }

  of(job: number): Worker | undefined {
    return this.#byJob.get(job)
  }

  claimed(worker: Worker, [job, start]: Claim, suspicion: number): void {
    this.#byJob.set(job, worker)
    worker.claims.set(job, start)
    if (suspicion !== suspicions.none) worker.suspects += 1
    if (suspicion === suspicions.alone) worker.hasAlone = true
  }

  /** `suspicion` must be the one under which the job was claimed. */
  ended(job: number, suspicion: number): void {
    const worker = this.#byJob.get(job)
    if (worker === undefined) return
    this.#byJob.delete(job)
    this.results.delete(job)
    if (this.reportedAt.size > 0) this.reportedAt.delete(job)
    if (this.needSpace.size > 0) this.needSpace.delete(job)
    worker.claims.delete(job)
    worker.stepped?.delete(job)
    worker.stopping?.delete(job)
    if (suspicion !== suspicions.none) worker.suspects -= 1
    if (suspicion === suspicions.alone) worker.hasAlone = false
  }

  reported(job: number, nowMs: number): void {
    if (this.#byJob.get(job) !== undefined) this.reportedAt.set(job, nowMs)
  }

  /** Wakes one worker, because each skipped job is reported once. */
  notifyOfSkipped(version: number): void {
    for (const worker of this.byId.values()) {
      if (!worker.wantsSkipped || worker.isDisconnected || worker.version < version) continue
      this.notified.add(worker)
      return
    }
  }

  /** Tells the worker of an active job that one of its waits has ended. */
  notifyOfStep(job: number): void {
    const worker = this.#byJob.get(job)
    if (worker === undefined) return
    worker.stepped ??= new Set()
    worker.stepped.add(job)
    this.notified.add(worker)
  }

  /** Asks the job's worker to end a claim, which stays valid until then. */
  stop([job, start]: Claim): void {
    const worker = this.#byJob.get(job)
    if (worker === undefined) return
    worker.stopping ??= new Map()
    worker.stopping.set(job, start)
    this.notifyOfStep(job)
  }

  /** Tells the job's worker that it has lost the job. Call it before the claim ends. */
  revoke([job, start]: Claim, reason: 'cancelled' | 'lost'): void {
    const worker = this.#byJob.get(job)
    if (worker === undefined) return
    worker.revoked.push([job, start, reason])
    this.notified.add(worker)
  }
}
