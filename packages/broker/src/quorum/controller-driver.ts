// Drives the active controller while this broker leads the quorum: runs operations, proposes their
// records to Raft, holds back each reply until all records proposed so far are committed, and runs
// the controller's timers.

import type { Random } from '@klamm/base'
import type { Clock, Logger, Timer } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { Entry, RoleChange } from '@klamm/raft'
import {
  Controller,
  type ControllerOptions,
  type MetadataImage,
  type MetadataRecord,
  type Outcome,
  type Predecessor,
  upgradeWarning,
} from '../metadata/index.ts'
import type { BrokerMemory } from '../metrics/memory-refusals.ts'
import { AutopilotDriver } from './autopilot-driver.ts'
import { encodeRecords } from './metadata-codec.ts'
import type { ControllerService, DecisionContext } from './quorum-services.ts'
import type { RaftDriver } from './raft-driver.ts'

export interface ControllerSettings {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly controller: ControllerOptions
  readonly memory: Pick<BrokerMemory, 'refused'>
  /** Bootstrap records for a new cluster. */
  readonly firstRecords: readonly MetadataRecord[]
  /** Kafka's leader.imbalance.check.interval.seconds, in ms. */
  readonly balanceIntervalMs: number
  /** Kafka's auto.leader.rebalance.enable. */
  readonly isLeaderRebalanceEnabled: boolean
}

export interface ControllerDriverOptions extends ControllerSettings {
  /** Returns the metadata image built from the committed records. */
  readonly image: () => MetadataImage
  readonly raft: () => RaftDriver
  /** Whether a broker that no longer responds has left its connections open. */
  readonly isSilent?: (brokerId: number) => boolean
  /** Called when this broker becomes the active controller. */
  readonly onActive: () => void
  readonly onBug: (error: unknown) => void
}

/** Maximum leader changes per balancing round: each one briefly interrupts a partition. */
const maxBalancedPerRound = 1_000

interface Waiting {
  /** The reply may be sent once the Raft entry at this index is committed. */
  readonly index: number
  readonly release: () => void
  readonly fail: (error: KafkaError) => void
}

/** The state of one Raft term in which this broker is the active controller. */
interface Active {
  readonly controller: Controller
  readonly autopilot: AutopilotDriver
  readonly term: number
  /** Index of the last entry proposed in this term. */
  lastIndex: number
  /** The last warning of an unfinished upgrade that was logged in this term. */
  upgradeWarning?: string
}

export class ControllerDriver implements ControllerService {
  readonly #options: ControllerDriverOptions
  #leaderTerm: number | undefined
  #predecessor: Predecessor | undefined
  #active: Active | undefined
  #waiting: Waiting[] = []
  #timer: Timer | undefined
  #nextBalanceMs = Number.POSITIVE_INFINITY
  #areExitsExpected = false

  constructor(options: ControllerDriverOptions) {
    this.#options = options
  }

  get isActive(): boolean {
    return this.#active !== undefined
  }

  get activeTerm(): number | undefined {
    return this.#active?.term
  }

  /** The metadata including uncommitted decisions; undefined unless this is the controller. */
  get proposedImage(): MetadataImage | undefined {
    return this.#active?.controller.image
  }

  run<Reply>(
    decide: (controller: Controller, context: DecisionContext) => Outcome<Reply>,
  ): Promise<Reply> {
    const active = this.#active
    if (active === undefined) return Promise.reject(notController())
    let outcome: Outcome<Reply>
    try {
      outcome = decide(active.controller, this.#context())
    } catch (error) {
      return Promise.reject(error)
    }
    for (const limit of active.controller.takeMemoryRefusals()) this.#options.memory.refused(limit)
    const refusal = this.#append(active, outcome)
    if (refusal !== undefined) return Promise.reject(refusal)
    this.#setTimer()
    active.autopilot.check()
    return new Promise((resolve, reject) => {
      this.#whenCommitted(active.lastIndex, () => resolve(outcome.reply), reject)
    })
  }

  async confirm(): Promise<void> {
    if (!(await this.#options.raft().leads())) throw notController()
  }

  /**
   * Called when the Raft role or leader changes. `predecessor` is the previous leader, if this node
   * is now the leader.
   */
  roleChanged({ role, term }: RoleChange, predecessor?: Predecessor): void {
    if (role === 'leader') {
      if (this.#leaderTerm !== term) this.#resign()
      this.#leaderTerm = term
      this.#predecessor = predecessor
      return
    }
    this.#leaderTerm = undefined
    this.#resign()
  }

  /** Called when an entry has been applied to the committed image. */
  applied(entry: Entry): void {
    // Become active on the first entry of our own term: all earlier entries are then committed and
    // applied, so the image is complete.
    if (entry.term === this.#leaderTerm && this.#active === undefined) this.#activate(entry)
    // Another leader may have overwritten our proposal at this index.
    if (entry.term !== this.#active?.term) return
    if (entry.kind === 'config') this.#active.autopilot.votersChanged()
    this.#warnOfUpgrade(this.#active)
    let released = 0
    for (const { index, release } of this.#waiting) {
      if (index > entry.index) break
      release()
      released += 1
    }
    if (released > 0) this.#waiting = this.#waiting.slice(released)
  }

  /** Fences a broker whose process has exited, without waiting for its session to expire. */
  brokerEnded(brokerId: number, brokerEpoch: number, mayBeStarting = false): void {
    void this.#runInternal(controller => {
      const wasStopping = controller.isStopping(brokerId)
      const { records, reply: isNews } = controller.brokerEnded(brokerId, brokerEpoch)
      return { records, reply: { isNews, wasStopping } }
    }).then(({ isNews, wasStopping } = { isNews: false, wasStopping: false }) => {
      const { log } = this.#options
      if (!isNews) return
      if (wasStopping || this.#areExitsExpected) log.info('a broker has stopped', { brokerId })
      else if (mayBeStarting) log.info('fenced a broker that has not started again', { brokerId })
      else log.warn('fenced a broker whose process exited', { brokerId })
    })
  }

  /** The whole cluster is stopping, so a broker that exits has not crashed. */
  expectExits(): void {
    this.#areExitsExpected = true
  }

  stop(): void {
    this.#leaderTerm = undefined
    this.#resign()
  }

  #activate({ term, index }: Entry): void {
    const { clock, controller, image, firstRecords, log, balanceIntervalMs, onActive } =
      this.#options
    const nowMs = clock.monotonicMs()
    const decider = new Controller(image(), controller, nowMs, this.#predecessor)
    const autopilot = new AutopilotDriver({
      ...this.#options,
      controller: decider,
      staticConfigs: controller.staticConfigs,
      run: decide => this.#runInternal(decide),
    })
    const active: Active = { controller: decider, autopilot, term, lastIndex: index }
    this.#active = active
    this.#nextBalanceMs = nowMs + balanceIntervalMs
    log.info('active controller', { term })
    const isNew = image().cluster.brokers.size === 0 && image().features.size === 0
    if (isNew) this.#append(active, { records: firstRecords, reply: undefined })
    this.#setTimer()
    autopilot.check()
    onActive()
  }

  #warnOfUpgrade(active: Active): void {
    const warning = upgradeWarning(this.#options.image())
    if (warning === undefined || warning === active.upgradeWarning) return
    active.upgradeWarning = warning
    this.#options.log.warn(warning)
  }

  #resign(): void {
    if (this.#active === undefined) return
    this.#options.log.info('no longer the active controller', { term: this.#active.term })
    this.#active.autopilot.stop()
    this.#active = undefined
    this.#timer?.cancel()
    this.#timer = undefined
    const waiting = this.#waiting
    this.#waiting = []
    // The next leader may or may not commit the records of the pending operations.
    for (const { fail } of waiting) fail(outcomeUnknown())
  }

  #context(): DecisionContext {
    return {
      nowMs: this.#options.clock.monotonicMs(),
      random: this.#options.random,
      nextOffset: this.#options.raft().node.status().lastIndex + 1,
    }
  }

  /**
   * Proposes the records to Raft and applies them to the controller's state immediately, without
   * waiting for the commit. Returns an error if the proposal fails.
   */
  #append(active: Active, { records }: Outcome<unknown>): KafkaError | undefined {
    if (records.length === 0) return undefined
    const result = this.#options.raft().propose(encodeRecords(records))
    if (!result.ok) {
      if (result.reason === 'tooLarge') {
        return new KafkaError(
          'POLICY_VIOLATION',
          'the metadata change exceeds the maximum Raft entry size',
        )
      }
      return result.reason === 'busy'
        ? new KafkaError('THROTTLING_QUOTA_EXCEEDED', 'too many uncommitted metadata changes')
        : notController()
    }
    const { index, term } = result.position
    active.lastIndex = index
    for (const record of records) {
      if (record.kind !== 'featureLevel' || records === this.#options.firstRecords) continue
      this.#options.log.info('raising a feature level', { feature: record.name, to: record.level })
    }
    // `propose` runs Raft synchronously, so this node may already have lost the leadership. With a
    // single voter, the entry may already be committed. Check that the controller is still active.
    if (this.#active === active) {
      active.controller.replay(records, { offset: index, epoch: term })
    }
    return undefined
  }

  #whenCommitted(index: number, release: () => void, fail: (error: KafkaError) => void): void {
    const { offset } = this.#options.image().position
    if (offset >= index) release()
    else if (this.#active === undefined) fail(outcomeUnknown())
    else this.#waiting.push({ index, release, fail })
  }

  #setTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#active === undefined) return
    const { clock } = this.#options
    const deadlineMs = Math.min(
      this.#active.controller.nextDeadlineMs() ?? Number.POSITIVE_INFINITY,
      this.#nextBalanceMs,
    )
    if (deadlineMs === Number.POSITIVE_INFINITY) return
    const delayMs = Math.max(1, deadlineMs - clock.monotonicMs())
    this.#timer = clock.setTimer(delayMs, () => this.#onTimer())
  }

  #onTimer(): void {
    const { clock, balanceIntervalMs, isLeaderRebalanceEnabled, log, isSilent } = this.#options
    const nowMs = clock.monotonicMs()
    void this.#runInternal(controller => controller.expireSessions(nowMs, isSilent)).then(
      fenced => {
        if (fenced !== undefined && fenced.length > 0) log.warn('brokers fenced', { fenced })
      },
    )
    void this.#runInternal(controller => controller.recoverLeaderless(maxBalancedPerRound))
    if (nowMs >= this.#nextBalanceMs) {
      this.#nextBalanceMs = nowMs + balanceIntervalMs
      if (isLeaderRebalanceEnabled) {
        void this.#runInternal(controller => controller.balanceLeaders(maxBalancedPerRound))
      }
    }
    this.#setTimer()
  }

  /**
   * Runs an operation that the controller initiates itself. No client waits for the reply; the
   * operation only changes the metadata.
   */
  async #runInternal<Reply>(
    decide: (controller: Controller) => Outcome<Reply>,
  ): Promise<Reply | undefined> {
    try {
      return await this.run(decide)
    } catch (error) {
      if (!(error instanceof KafkaError)) this.#options.onBug(error)
      return undefined
    }
  }
}

function notController(): KafkaError {
  return new KafkaError('NOT_CONTROLLER', 'this broker is not the active controller')
}

/**
 * The error for an operation whose records were uncommitted when this broker stopped being the
 * controller. The next controller may either commit those records or truncate them.
 */
function outcomeUnknown(): KafkaError {
  return new KafkaError(
    'REQUEST_TIMED_OUT',
    'the controller changed before the metadata change was committed; the outcome is unknown',
  )
}
