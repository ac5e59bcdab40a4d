// A broker's share in the lease of a cluster with `backup.restoreIfEmpty`. Every broker renews the
// lease and answers questions, so one that lives prevents a restore
// (docs/internals/design/backup.md#a-clusters-lease).

import { uuidFrom } from '@klamm/base'
import { Notifier, type ObjectStore, TaskScope } from '@klamm/base/env'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import { historyOf } from '../backup/core/history-record.ts'
import { leaseFolder } from '../backup/core/names.ts'
import type { History } from '../backup/history.ts'
import { isCorruption, NumberedObjects } from '../backup/numbered-objects.ts'
import type { MetadataImage } from '../metadata/index.ts'
import type { Refusal, ServingLease } from '../request/lease-gate.ts'
import type { RestoreEnv } from '../restore/broker-disk.ts'
import { type Instance, isReplaced, type LeaseEntry, lineageOf } from './core/lease-rules.ts'
import { Lease } from './lease.ts'
import { ignoreStoreError } from './single-instance.ts'

export interface ClusterLeaseOptions extends RestoreEnv {
  readonly store: ObjectStore
  readonly leaseMs: number
  readonly onFailure: (error: unknown) => void
}

interface Generation {
  readonly lineage: string
  /** Stops the broker for good. `by` is the lineage of the restore that has taken the lease. */
  replace(by: string): void
}

interface Running {
  readonly lease: Lease
  /** The cluster's Raft term. Infinite until it is known. */
  term: number
  readonly scope: TaskScope
}

/** Dispose of it after the broker has stopped, because its last point needs the lease. */
export class ClusterLease implements ServingLease, AsyncDisposable {
  readonly isShared = true
  readonly #options: ClusterLeaseOptions
  readonly #updated: Notifier
  #onLapse: ((renewed: Promise<void>) => void) | undefined
  #current: Running | undefined

  constructor(options: ClusterLeaseOptions) {
    this.#options = options
    this.#updated = new Notifier(options.clock)
  }

  get isValid(): boolean {
    return this.#current?.lease.isValid === true
  }

  get refusal(): Refusal | undefined {
    return this.isValid ? undefined : 'paused'
  }

  /** Why the broker serves no clients, for health. */
  get reason(): string | undefined {
    if (this.isValid) return undefined
    const problem = this.#current?.lease.failure?.error.message
    return problem
      ? `it cannot use the backup's lease: ${problem}`
      : "it is waiting for the backup's lease"
  }

  /** For health. One question is no rival: a one-off process asks once, and fails. */
  get notices(): CodedNotice[] {
    return this.#current?.lease.rivalNotices(this.#options.leaseMs / 2) ?? []
  }

  async whenValid(signal: AbortSignal): Promise<void> {
    while (!this.isValid) await this.#updated.wait(undefined, signal)
  }

  onLapse(tell: (renewed: Promise<void>) => void): void {
    this.#onLapse = tell
  }

  /**
   * For a broker that has opened on its data. Even without a quorum, it may have writes that no
   * point has, so it answers questions.
   */
  answer(image: MetadataImage, generation: Generation): Running {
    void this.#current?.scope[Symbol.asyncDispose]()
    const self = { ...newInstance(this.#options), lineage: generation.lineage }
    const onUpdate = (): void => {
      const { observed } = lease
      if (observed !== undefined && isReplaced(observed, self, running.term))
        generation.replace(lineageOf(observed.entry?.holder))
      this.#updated.notify()
    }
    const lease: Lease = new Lease({ ...this.#options, history: historyOf(image), self, onUpdate })
    const scope = new TaskScope((_task, error) => this.#options.onFailure(error))
    const running: Running = { lease, scope, term: Number.POSITIVE_INFINITY }
    this.#current = running
    scope.spawn('lease', signal => lease.run(signal))
    return running
  }

  /** For a broker that has become ready, and so has current metadata. */
  hold(image: MetadataImage, generation: Generation): void {
    const { log, leaseMs } = this.#options
    const kept = this.#current?.lease.history === historyOf(image) ? this.#current : undefined
    const running = kept ?? this.answer(image, generation)
    const { lease, scope } = running
    running.term = image.position.epoch
    lease.pursue({ kind: 'share', term: running.term })
    scope.spawn('watch of the lease', async signal => {
      for (let wasValid = true; ;) {
        await this.#updated.wait(leaseMs / 4, signal)
        const { isValid } = lease
        if (wasValid && !isValid) {
          log.warn('the broker refuses clients', { reason: this.reason })
          this.#onLapse?.(this.whenValid(signal))
        } else if (!wasValid && isValid) log.info('the broker serves clients again')
        wasValid = isValid
        if (isValid) await lease.trim(signal).catch(ignoreStoreError)
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#current?.scope[Symbol.asyncDispose]()
  }
}

/** No disk of a cluster has a claim of its own to the lease, so its id need not last. */
export function newInstance({ random, leaseMs }: ClusterLeaseOptions): Instance {
  return { runId: uuidFrom(random), diskId: uuidFrom(random), leaseMs }
}

/** The lineage of the cluster that last held the history's lease. Empty if that is unknown. */
export async function leasedLineage({ store, id }: History, signal: AbortSignal): Promise<string> {
  const entries = new NumberedObjects<LeaseEntry>(store, leaseFolder(id))
  await entries.sync(signal).catch(error => isCorruption(error) || Promise.reject(error))
  return lineageOf(entries.last?.value.holder)
}
