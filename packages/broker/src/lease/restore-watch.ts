// Checks, for health, that `backup.restoreIfEmpty` could restore this cluster.

import type { Clock, ObjectStore } from '@klamm/base/env'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import { historyOf } from '../backup/core/history-record.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { historyObstacle } from '../restore/core/obstacle.ts'
import { historyIds, listBackup } from '../restore/listing.ts'
import { ignoreStoreError } from './single-instance.ts'

export interface RestoreWatchOptions {
  /** Whether the instances have `join`. A single one checks its store before it serves. */
  readonly isCluster: boolean
  readonly clock: Clock
  readonly store: ObjectStore
  readonly leaseMs: number
  /** Undefined unless the broker serves. */
  readonly image: () => MetadataImage | undefined
}

/** Listing the manifests takes many requests, so without a reason only every tenth check does. */
const checks = { everyLeases: 3, perListing: 10, retryMs: 1_000 }

const unconditional: CodedNotice = {
  code: 'other',
  message:
    "empty disks would not restore this cluster, because the backup's store does not support " +
    'conditional writes (If-None-Match in S3, hard links in a directory)',
  isDegrading: false,
}

export class RestoreWatch {
  /** While the store fails, these stay, and the backup reports the failure. */
  notices: readonly CodedNotice[] = []
  readonly #options: RestoreWatchOptions
  /** The histories of the last listing, unless its result may change soon. */
  #settled: string | undefined

  constructor(options: RestoreWatchOptions) {
    this.#options = options
  }

  /** Runs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, leaseMs, image } = this.#options
    for (let count = 0; ;) {
      const current = image()
      if (current !== undefined) {
        if (count++ % checks.perListing === 0) this.#settled = undefined
        await this.#check(historyOf(current), signal).catch(ignoreStoreError)
      }
      await clock.sleep(current ? checks.everyLeases * leaseMs : checks.retryMs, signal)
    }
  }

  async #check(own: string, signal: AbortSignal): Promise<void> {
    const { store, isCluster } = this.#options
    const ids = await historyIds(store, signal)
    if (`${own} ${ids}` === this.#settled) return
    const listing = ids.some(id => id !== own) ? await listBackup(store, signal) : undefined
    const { histories = [] } = listing ?? {}
    const obstacle = historyObstacle(histories, own)
    const isUnfit = isCluster && (await store.hasConditionalWrites?.(signal)) === false
    this.notices = [obstacle ?? [], isUnfit ? unconditional : []].flat()
    const havePoints = histories.every(({ manifests }) => manifests.some(each => each.isPoint))
    this.#settled = havePoints && obstacle === undefined ? `${own} ${ids}` : undefined
  }
}
