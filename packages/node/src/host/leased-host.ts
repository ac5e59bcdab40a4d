// Runs a single instance with `backup.restoreIfEmpty` on its data directory: restores into it when
// it is empty, and again whenever another instance has had the lease
// (docs/internals/design/backup.md#the-lease).

import { present } from '@klamm/base'
import { ConfigError, type Logger, ObjectStoreError, TaskScope } from '@klamm/base/env'
import { nodeClock, systemRandom } from '@klamm/base/node'
import type { Broker } from '@klamm/broker'
import { RestoreWatch, SingleInstance } from '@klamm/broker/lease'
import { RestoreError } from '@klamm/broker/restore'
import type { BackupOptions } from '../config/backup-option.ts'
import { marksFor } from '../config/platform-marks.ts'
import { discardData, diskIdOf, forgetIfEmpty, isBeingDiscarded } from '../directory/leased.ts'
import { placeOf } from '../directory/place.ts'
import { isRestorable } from '../directory/restored.ts'
import { founderId } from '../join/newcomer.ts'
import { openObjectStore } from '../objects/open-object-store.ts'
import { fillDirectory, type PlannedBroker } from '../objects/restore-directory.ts'
import { asConfigError, restoreIfEmpty, usableBackup } from '../objects/restore-if-empty.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'
import { foundClaimed } from './found-claimed.ts'

/** The brokers that run on the directory, one after another. */
export interface BrokerRuns {
  /** Resolves with the current broker when it is ready. */
  ready(): Promise<Broker>
  stop(): Promise<void>
  start(): Promise<void>
}

/** See `HostBrokerOptions`. */
interface StartOptions {
  readonly log: Logger
  readonly signal?: AbortSignal
  readonly beforeTakeOver?: (() => Promise<string | undefined>) | undefined
}

export const defaultLeaseMs = 20_000

/** The pause before a running instance tries its store again, in ms. */
const retryMs = 2_000

/**
 * Resolves with the settings to run with, which differ for a preview. With `backup.lease: false`,
 * it has then restored an empty directory. Rejects with ConfigError.
 */
export async function prepareBackup(
  given: BrokerSettings,
  wanted: BackupOptions,
  { log, signal }: StartOptions,
): Promise<BrokerSettings> {
  const { dataDirectory: path, clusterId } = given
  const marks = marksFor(wanted, given.marks)
  const backup = await usableBackup(wanted, marks, log, signal)
  const settings = { ...given, backup }
  if (backup?.lease !== false) return settings
  if (isBeingDiscarded(path)) await discardData(path, true)
  if (!isRestorable(path)) return settings
  const directory = { path, brokers: plannedBrokers(settings), marks, clusterId }
  await foundIfClaimed(settings, await restoreIfEmpty(backup, directory, log, signal), log)
  return settings
}

export function restoreWatch(
  { join }: BrokerSettings,
  backup: BackupOptions,
  broker: () => Broker | undefined,
): RestoreWatch {
  return new RestoreWatch({
    clock: nodeClock,
    store: openObjectStore(backup),
    leaseMs: backup.leaseMs ?? defaultLeaseMs,
    isCluster: Boolean(join?.length),
    image: () => (broker()?.isServing ? broker()?.quorum.image : undefined),
  })
}

export class LeasedHost {
  readonly instance: SingleInstance
  readonly #settings: BrokerSettings
  readonly #log: Logger
  readonly #scope: TaskScope

  constructor(
    settings: BrokerSettings,
    backup: BackupOptions,
    { log, beforeTakeOver }: StartOptions,
    onFailure: (error: unknown) => void,
  ) {
    this.#settings = settings
    this.#log = log
    this.#scope = new TaskScope((_task, error) => onFailure(asConfigError(error)))
    this.instance = new SingleInstance({
      clock: nodeClock,
      random: systemRandom(),
      log,
      store: openObjectStore(backup),
      clusterId: settings.clusterId,
      diskId: diskIdOf(settings.dataDirectory),
      place: placeOf(settings.dataDirectory),
      leaseMs: backup.leaseMs ?? defaultLeaseMs,
      oneOff: marksFor(backup, settings.marks).oneOff,
      async beforeTakeOver() {
        const problem = await beforeTakeOver?.()
        if (problem !== undefined) throw new ConfigError(`beforeTakeOver failed: ${problem}`)
      },
      onFailure,
    })
  }

  /** Restores if the directory is empty. Rejects with ConfigError. */
  async prepare(signal: AbortSignal = this.#scope.signal): Promise<void> {
    const { dataDirectory: path } = this.#settings
    try {
      if (isBeingDiscarded(path)) await this.#discard(true)
      if (isRestorable(path)) await this.#restore(signal)
    } catch (error) {
      throw asConfigError(error)
    }
  }

  /** Call it when the first broker has been started. */
  run(runs: BrokerRuns): void {
    this.#scope.spawn('single instance', async signal => {
      const stopped = Promise.withResolvers<undefined>()
      signal.addEventListener('abort', () => stopped.resolve(undefined))
      for (;;) {
        const broker = await Promise.race([runs.ready(), stopped.promise])
        const outdated = broker && (await this.instance.serve(broker.asLeased()))
        if (outdated === undefined) return
        await runs.stop()
        await this.#discard(outdated.mayHaveOwnWrites)
        await this.#restoreEventually(signal)
        await runs.start()
      }
    })
  }

  /**
   * See `SingleInstance.close`. `limitMs` is undefined after a crash: the lease then stays, for the
   * restart. The caller stops the current broker afterwards.
   */
  async close(limitMs: number | undefined): Promise<string | undefined> {
    const ended = this.#scope[Symbol.asyncDispose]()
    const problem = limitMs === undefined ? undefined : await this.instance.close(limitMs)
    await Promise.all([ended, this.instance[Symbol.asyncDispose]()])
    if (problem !== undefined) this.#log.error('the backup lacks the last writes', { problem })
    return problem
  }

  async #discard(keepsCopy: boolean): Promise<void> {
    const copy = await discardData(this.#settings.dataDirectory, keepsCopy)
    if (copy === undefined) return
    this.#log.warn(
      'another instance has continued the backup, so the data directory is restored from it. The ' +
        'previous data may have writes that the backup lacks: delete it unless you need them',
      { previous: copy },
    )
  }

  async #restoreEventually(signal: AbortSignal): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#restore(signal)
      } catch (error) {
        if (!(error instanceof ObjectStoreError)) throw error
        if (attempt % 30 === 0) this.#log.warn('cannot restore yet', { problem: error.message })
      }
      await nodeClock.sleep(retryMs, signal)
    }
  }

  async #restore(signal: AbortSignal): Promise<void> {
    const { dataDirectory: path } = this.#settings
    const planned = plannedBrokers(this.#settings)
    const { point, claimedId } = await fillDirectory(path, planned, ([broker]) =>
      this.instance.restore(present(broker, 'one broker is planned'), signal),
    ).catch((error: unknown) => {
      // A directory that was empty stays so, also for a start without the option.
      if ([ObjectStoreError, RestoreError, ConfigError].some(kind => error instanceof kind))
        forgetIfEmpty(path)
      throw error
    })
    if (point !== undefined) return
    forgetIfEmpty(path)
    await foundIfClaimed(this.#settings, claimedId, this.#log)
  }
}

function plannedBrokers({ brokerId = founderId, zone }: BrokerSettings): PlannedBroker[] {
  return [{ brokerId, zone: zone ?? `broker-${brokerId}`, isVoter: true }]
}

async function foundIfClaimed(
  settings: BrokerSettings,
  claimedId: string | undefined,
  log: Logger,
): Promise<void> {
  const mayFound = settings.clusterId === undefined && settings.mayBootstrap !== false
  if (claimedId !== undefined && mayFound) await foundClaimed(settings, claimedId, log)
}
