// Runs the autopilot for one term of the active controller: plans when something has changed,
// proposes the plan's records and voter change, and logs its decisions. No timer runs while the
// autopilot is off or has nothing to wait for.

import type { Clock, Logger, Timer } from '@klamm/base/env'
import { autopilotConfig } from '../config/autopilot-config.ts'
import {
  type Controller,
  clusterLayers,
  hasRequiredLevels,
  type MetadataImage,
  type Outcome,
  storedAutopilot,
} from '../metadata/index.ts'
import type { RaftDriver } from './raft-driver.ts'

export interface AutopilotDriverOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly controller: Controller
  readonly staticConfigs: ReadonlyMap<string, string>
  readonly raft: () => RaftDriver
  /** Resolves with the reply once the records are committed, or with undefined if that fails. */
  readonly run: <Reply>(decide: () => Outcome<Reply>) => Promise<Reply | undefined>
}

/**
 * The pause between a change and the next plan, in ms. A plan takes time linear in the partitions,
 * so the pause grows with them.
 */
const pauseMs = { least: 10, perPartition: 0.02 }

/** The pause after a plan that Raft has refused, in ms. */
const retryMs = 100

export class AutopilotDriver {
  readonly #options: AutopilotDriverOptions
  #seen: { readonly image: MetadataImage; readonly sessionsVersion: number } | undefined
  #timer: Timer | undefined
  #dueMs = Number.POSITIVE_INFINITY
  #isStopped = false

  constructor(options: AutopilotDriverOptions) {
    this.#options = options
  }

  /** Call after each operation of the controller. Takes constant time. */
  check(): void {
    const { image, sessionsVersion } = this.#options.controller
    if (this.#seen?.image === image && this.#seen.sessionsVersion === sessionsVersion) return
    this.#seen = { image, sessionsVersion }
    this.#planSoon()
  }

  votersChanged(): void {
    this.#planSoon()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  #planSoon(): void {
    const { clock, controller, staticConfigs } = this.#options
    const { image } = controller
    // Brokers of an older release may still run, and this one may have to give up.
    if (!hasRequiredLevels(image)) return
    const { roles, blocked } = storedAutopilot(image)
    const isOn = autopilotConfig(clusterLayers(image, staticConfigs)) !== undefined
    if (!isOn && roles === undefined && blocked === undefined) return
    const delayMs = pauseMs.least + pauseMs.perPartition * image.topics.partitionCount
    this.#planAt(clock.monotonicMs() + delayMs)
  }

  #planAt(dueMs: number): void {
    if (this.#isStopped || dueMs >= this.#dueMs) return
    const { clock } = this.#options
    this.#timer?.cancel()
    this.#dueMs = dueMs
    this.#timer = clock.setTimer(Math.max(1, dueMs - clock.monotonicMs()), () => void this.#plan())
  }

  async #plan(): Promise<void> {
    const { clock, log, controller, raft, run } = this.#options
    this.#dueMs = Number.POSITIVE_INFINITY
    const [nowMs, wallMs] = [clock.monotonicMs(), Math.round(clock.wallMs())]
    const quorum = raft().node.status()
    if (quorum.transferringTo !== undefined) return this.#planAt(nowMs + retryMs)
    let made: ReturnType<Controller['pilot']> | undefined
    const committed = run(() => {
      made = controller.pilot({ quorum, nowMs, wallMs })
      return { records: made.records, reply: made.decisions }
    })
    if (made?.voterChange !== undefined) raft().changeVoters(made.voterChange)
    if (made?.wakeMs !== undefined) this.#planAt(made.wakeMs)
    const decisions = await committed
    if (decisions === undefined) this.#planAt(clock.monotonicMs() + retryMs)
    for (const { action, reason } of decisions ?? []) log.info(`autopilot: ${action}`, { reason })
  }
}
