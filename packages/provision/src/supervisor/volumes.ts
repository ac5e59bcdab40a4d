// Monitors the utilization of the brokers' volumes and expands them according to `autoExpand`.

import type { Clock } from '@klamm/base/env'
import type { Admin } from '@klamm/client'
import { allBrokers, liveConfigs, volumeConfig } from '../plan/observed-state.ts'
import { checkStored } from '../spec.ts'
import type { StateFile } from '../state-file.ts'
import { expandedVolumeSize } from './storage-growth.ts'

export class Volumes {
  readonly #admin: Admin
  readonly #stateFile: StateFile
  readonly #clock: Clock
  #checkedMs = Number.NEGATIVE_INFINITY

  constructor(admin: Admin, stateFile: StateFile, clock: Clock) {
    this.#admin = admin
    this.#stateFile = stateFile
    this.#clock = clock
  }

  /** Checks the volumes, at most once per `checkEvery` interval. */
  async check(): Promise<void> {
    const { spec, grownMs } = this.#stateFile.facts
    if (spec === undefined) return
    const rule = checkStored(spec).storage.autoExpand
    const nowMs = this.#clock.monotonicMs()
    if (rule === undefined || nowMs - this.#checkedMs < rule.checkEvery) return
    this.#checkedMs = nowMs
    const { [volumeConfig]: volume } = await liveConfigs(this.#admin)
    // If the brokers have no volume size configured, there is nothing to expand.
    if (volume === undefined) return
    const bytes = expandedVolumeSize(rule, {
      volumeBytes: Number(volume),
      usedBytes: await this.#usedBytes(Number(volume)),
      sinceGrownMs: grownMs === undefined ? undefined : this.#clock.wallMs() - grownMs,
    })
    if (bytes !== undefined) await this.#grow(bytes)
  }

  /**
   * The bytes used on the fullest volume. Skips brokers that do not respond, and those that report
   * another size: their device has less room than the volume, so an expansion would not help.
   */
  async #usedBytes(volumeBytes: number): Promise<number> {
    const answers = await this.#admin.describeLogDirs({ partitions: [] }, { failures: 'return' })
    const volumes = answers
      .flatMap(({ value }) => value?.logDirs ?? [])
      .filter(({ totalBytes }) => totalBytes === volumeBytes)
    return Math.max(0, ...volumes.map(({ totalBytes, usableBytes }) => totalBytes - usableBytes))
  }

  async #grow(bytes: number): Promise<void> {
    const what = `volumes grow to ${Math.round(bytes / 2 ** 20)} MiB`
    const raise = async (): Promise<void> => {
      const configs = { [volumeConfig]: `${bytes}` }
      await this.#admin.alterConfigs({ resources: [{ ...allBrokers, configs }] })
      await this.#stateFile.updateFields({ grownMs: this.#clock.wallMs(), grownBytes: bytes })
    }
    await this.#stateFile.runOperation('expand', [[what, raise]])
  }
}
