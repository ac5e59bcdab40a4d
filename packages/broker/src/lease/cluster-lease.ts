// A broker's share in the lease of a cluster with `backup.restoreIfEmpty`. Every broker renews the
// lease and answers questions, so one that lives prevents a restore
// (docs/internals/design/backup.md#a-clusters-lease).

import { uuidFrom } from '@klamm/base'
import { Notifier, type ObjectStore, TaskScope } from '@klamm/base/env'
import { historyOf, writerStateOf } from '../backup/core/history-record.ts'
import type { MetadataImage } from '../metadata/index.ts'
import type { Refusal, ServingLease } from '../request/lease-gate.ts'
import type { RestoreEnv } from '../restore/broker-disk.ts'
import { type Instance, isReplaced, lineageOf } from './core/lease-rules.ts'
import { Lease } from './lease.ts'
import { ignoreStoreError } from './single-instance.ts'

export interface ClusterLeaseOptions extends RestoreEnv {
  readonly store: ObjectStore
  readonly leaseMs: number
  readonly onFailure: (error: unknown) => void
}

/** Dispose of it after the broker has stopped, because its last point needs the lease. */
export class ClusterLease implements ServingLease, AsyncDisposable {
  readonly isShared = true
  readonly #options: ClusterLeaseOptions
  readonly #updated: Notifier
  #current: { readonly lease: Lease; readonly scope: TaskScope } | undefined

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

  async whenValid(signal: AbortSignal): Promise<void> {
    while (!this.isValid) await this.#updated.wait(undefined, signal)
  }

  /**
   * Call it whenever a broker has become ready, and so has current metadata. `onReplaced` gets the
   * lineage of the restore that has taken the lease.
   */
  hold(image: MetadataImage, lineage: string, onReplaced: (by: string) => void): void {
    const { log, onFailure } = this.#options
    void this.#current?.scope[Symbol.asyncDispose]()
    const self = { ...newInstance(this.#options), lineage }
    const terms = { term: image.position.epoch, restoreTerm: writerStateOf(image).restoreTerm ?? 0 }
    const onUpdate = (): void => this.#updated.notify()
    const lease = new Lease({ ...this.#options, history: historyOf(image), self, onUpdate })
    const scope = new TaskScope((_task, error) => onFailure(error))
    this.#current = { lease, scope }
    lease.pursue({ kind: 'share', ...terms })
    scope.spawn('lease', signal => lease.run(signal))
    scope.spawn('watch of the lease', async signal => {
      for (let wasValid = true; ; ) {
        await this.#updated.wait(undefined, signal)
        const { observed, isValid } = lease
        if (observed !== undefined && isReplaced(observed, self, terms))
          return onReplaced(lineageOf(observed.entry?.holder))
        if (wasValid && !isValid) log.warn('the broker refuses clients', { reason: this.reason })
        if (!wasValid && isValid) log.info('the broker serves clients again')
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
