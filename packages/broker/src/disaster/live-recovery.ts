// A running broker's part in a recovery (docs/internals/design/controller.md#loss-of-quorum): it
// checks that no controller can be found, reports what would be lost, and passes a confirmed plan
// to its host, which restarts it (REC-6).

import type { Clock, Logger, ObjectStore } from '@klamm/base/env'
import { logIdOf } from '../partition/replica-id.ts'
import { electionsMs } from '../quorum/controller-watch.ts'
import {
  isRunning,
  lacksRecords,
  type PeerStates,
  peerList,
  peerName,
} from '../quorum/peer-states.ts'
import type { Quorum } from '../quorum/quorum.ts'
import type { BrokerStores } from '../storage/broker-stores.ts'
import { compareBackup } from './compare-backup.ts'
import { type BackupComparison, type Gap, gapOf, gapText } from './core/gap.ts'
import { hasAutopilot } from './core/new-metadata.ts'
import { type SurvivingLog, Survivor } from './core/survivor.ts'
import { isUselessSurvivor, partitionLosses } from './report.ts'

/** The code that runs a broker, and can restart it. */
export interface RecoveryHost {
  /** How often the cluster has been recovered. */
  readonly generation: number
  /** Why the last recovery failed. */
  readonly failure: string | undefined
  /** Soon stops the broker, applies a `Recovery` to its directory, and starts it again. */
  recover(backup: BackupComparison): void
}

export interface LiveRecoveryOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly log: Logger
  readonly quorum: Pick<
    Quorum,
    'controllerId' | 'noController' | 'storedImage' | 'probePeers' | 'voterIds' | 'lastContactMs'
  >
  readonly objects: ObjectStore | undefined
  readonly stores: Pick<BrokerStores, 'directoryId' | 'segments'>
  readonly hasCaughtUp: () => boolean
  /** Undefined for the brokers of one host. */
  readonly host: RecoveryHost | undefined
}

export interface LivePlan extends ReturnType<typeof partitionLosses>, Gap {
  /** Changes with the metadata and the losses. Empty if the broker has no data to recover. */
  readonly planId: string
  readonly image: Quorum['storedImage']
  readonly peers: PeerStates
  readonly warnings: readonly string[]
}

/** How often a request checks whether an election has ended, in ms. */
const pollMs = 100

export class LiveRecovery {
  readonly #options: LiveRecoveryOptions
  #isRecovering = false

  constructor(options: LiveRecoveryOptions) {
    this.#options = options
  }

  get status(): Pick<RecoveryHost, 'generation' | 'failure'> & { readonly isRecovering: boolean } {
    const { generation = 0, failure } = this.#options.host ?? {}
    return { generation, failure, isRecovering: this.#isRecovering }
  }

  /** Resolves with the plan, or with the reason why there must be no recovery. Changes nothing. */
  async plan(signal: AbortSignal): Promise<LivePlan | string> {
    const { quorum, clock, host, objects } = this.#options
    if (host === undefined)
      return 'the brokers of this cluster run on one machine: if it has lost its quorum, stop it, and run `klamm recover` on its directory'
    while (quorum.controllerId === -1 && quorum.noController === undefined)
      await clock.sleep(pollMs, signal)
    const hasQuorum = 'the cluster has a quorum, and needs no recovery'
    if (quorum.controllerId !== -1) return hasQuorum
    const { segments } = this.#options.stores
    const endOffsetOf = (id: string): number =>
      segments.corruptLogs.has(id) ? 0 : (segments.find(id)?.logEndOffset ?? 0)
    const [peers, backup] = await Promise.all([
      quorum.probePeers(signal),
      compareBackup(objects, { image: quorum.storedImage, endOffsetOf }, clock, signal),
    ])
    // A controller may have been elected during the probes.
    if (quorum.noController === undefined) return hasQuorum
    if (peers.controller !== undefined) {
      const cause = `${peerName(peers.self)} is only cut off from the controller, ${peerName(peers.controller)}`
      return `${hasQuorum}: ${cause}`
    }
    return this.#planWith(peers, backup)
  }

  /** Like `plan`, and starts the recovery if the plan still has this id. */
  async confirm(planId: string, user: string, signal: AbortSignal): Promise<LivePlan | string> {
    const { clock, log, host } = this.#options
    const isConfirmed = (plan: LivePlan | string): plan is LivePlan =>
      typeof plan !== 'string' && plan.planId === planId && planId !== ''
    let plan = await this.plan(signal)
    if (isConfirmed(plan) && plan.peers.isMajorityRunning) {
      // The voters may just have returned with their data.
      await clock.sleep(electionsMs, signal)
      plan = await this.plan(signal)
    }
    if (!isConfirmed(plan) || this.#isRecovering) return plan
    this.#isRecovering = true
    const givenUp = peerList(plan.peers.others)
    log.warn('recovering the cluster from this broker, as an operator has confirmed', {
      user,
      givenUp,
    })
    host?.recover(plan.backup)
    return plan
  }

  #planWith(peers: PeerStates, backup: BackupComparison): LivePlan {
    const { brokerId, quorum, stores } = this.#options
    const { directoryId, segments } = stores
    const image = quorum.storedImage
    const logOf = (topicId: string, partitionIndex: number): SurvivingLog => {
      const id = logIdOf({ topicId, partitionIndex })
      const isCorrupt = segments.corruptLogs.has(id)
      const log = isCorrupt ? undefined : segments.find(id)
      const { logStartOffset: startOffset = 0, logEndOffset: endOffset = 0 } = log ?? {}
      return { startOffset, endOffset, isCorrupt, openTransactions: new Map() }
    }
    // Once the broker has registered, the metadata accounts for the loss.
    const hasLostTail = segments.lostTail !== undefined && !this.#options.hasCaughtUp()
    const report = partitionLosses(
      new Survivor({ brokerId, directoryId, image, logOf, hasLostTail }),
    )
    const lost = report.losses.reduce((sum, { partitions }) => sum + partitions.length, 0)
    const isUseless =
      image.features.size === 0 || isUselessSurvivor(report, lacksRecords(image, brokerId), backup)
    const planId = isUseless ? '' : `${brokerId}-${image.position.offset}-${lost}`
    const gap = gapOf(brokerId, quorum.voterIds, { lastContactMs: quorum.lastContactMs, backup })
    const warnings = [gapText(brokerId, gap) ?? [], warningsOf(peers, hasAutopilot(image))].flat()
    return { ...report, ...gap, planId, image, peers, warnings }
  }
}

function warningsOf({ self, others, isMajorityRunning }: PeerStates, isPiloted: boolean): string[] {
  const running = others.filter(isRunning)
  return [
    running.length < others.length &&
      `Broker ${self.brokerId} cannot tell whether the brokers that do not respond are gone, or only out of its reach. Check that on your platform. If they still serve, the recovery stops them for good, and the cluster loses all that they have accepted since this broker last heard from them.`,
    'If a majority of the voters can be started with their data, do that instead: it loses nothing.',
    isMajorityRunning &&
      'A majority of the known voters responds, but elects no controller. Their disks may be new, or the votes may have moved to brokers that stopped later.',
    running.length > 0 &&
      `Also running: ${peerList(running)}. Those with a vote or with records are stopped, and must start again with empty data directories. The others join by themselves.`,
    !isPiloted &&
      'Afterwards, all data is on this one disk until you run `klamm reassign replicate`.',
  ].filter(line => line !== false)
}
