// Keeps a member in touch with its cluster when addresses change, and notices a second cluster or
// a second instance with its id.

import type { Random } from '@klamm/base'
import { addressText, type Logger } from '@klamm/base/env'
import type { Broker } from '@klamm/broker'
import type { ClusterRestore } from '@klamm/broker/lease'
import type { Lineage } from '../directory/generation.ts'
import { isLater } from '../peers/fence.ts'
import { greet } from '../peers/fence-watch.ts'
import type { TcpAddress } from '../peers/guest.ts'
import type { PeerHosts } from '../peers/peer-hosts.ts'
import { areVotersReplaced } from './core/formation.ts'
import type { Identity } from './newcomer.ts'
import { servingOriginal } from './recovered-copy.ts'
import { addressesOf, type Seen, type SurveyEnv, survey } from './survey.ts'

export interface PeerDiscoveryOptions extends SurveyEnv {
  readonly join: readonly TcpAddress[]
  readonly advertised: TcpAddress
  readonly identity: Identity
  readonly lineage: Lineage
  readonly peers: Pick<PeerHosts, 'list' | 'learn' | 'report' | 'exchangeGreetings'>
  readonly quorum: Pick<
    Broker['quorum'],
    'controllerId' | 'leaderReported' | 'noController' | 'isDispensable' | 'voterIds'
  >
  readonly random: Random
  readonly log: Logger
  /** See `MembershipOptions`. */
  readonly restore?: Pick<ClusterRestore, 'isRestorable'> | undefined
  readonly startOver?: (() => void) | undefined
}

/** How often the member checks that it has a controller, and looks for one if not, in ms. */
const checkMs = 1_000

/**
 * While it has a controller, it asks a few instances whether they are of its cluster: soon after
 * the start, then at intervals that double up to `mostMs`.
 */
const routine = { firstMs: 2_000, mostMs: 60_000, instances: 3 }

export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions
  #strangers: readonly { readonly at: TcpAddress; readonly text: string }[] = []
  /** Where the broker that this one was recovered from has been seen with a controller. */
  #original: TcpAddress | undefined

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options
  }

  /** Says that `join` also leads to another cluster, if it does. */
  get warning(): string | undefined {
    if (this.#strangers.length === 0) return undefined
    const list = this.#strangers.slice(0, 5).map(({ text }) => text)
    return (
      `join also leads to another cluster (${list.join(', ')}); clusters never merge, so ` +
      'restart the instances of one of them with empty data directories'
    )
  }

  /** Runs until `signal` aborts. */
  async run(signal: AbortSignal): Promise<never> {
    const { clock, quorum } = this.#options
    let intervalMs = routine.firstMs
    let dueMs = 0
    for (let isFirst = true; ; isFirst = false) {
      const isLost = quorum.controllerId === -1
      if (isFirst || isLost) await this.#look(this.#options.join, signal)
      else if (clock.monotonicMs() >= dueMs) {
        await this.#look(await this.#sample(signal), signal)
        dueMs = clock.monotonicMs() + intervalMs
        intervalMs = Math.min(2 * intervalMs, routine.mostMs)
      }
      await clock.sleep(checkMs, signal)
    }
  }

  async #sample(signal: AbortSignal): Promise<TcpAddress[]> {
    const { join, random } = this.#options
    const all = await addressesOf(this.#options, join, signal)
    const first = random.below(Math.max(1, all.length))
    const some = [...all.slice(first), ...all.slice(0, first)].slice(0, routine.instances)
    return [...this.#strangers.map(({ at }) => at), ...some]
  }

  /**
   * The original of a recovered copy may have been silent at the start. Once it has been seen, its
   * cluster is not fenced, also if it is silent again.
   */
  async #findOriginal(seen: readonly Seen[], signal: AbortSignal): Promise<TcpAddress | undefined> {
    const { identity, lineage } = this.#options
    const isOriginal = ({ answer }: Seen): boolean =>
      answer.kind === 'member' &&
      answer.clusterId === identity.clusterId &&
      answer.brokerId === identity.brokerId &&
      isLater(lineage, answer.lineage ?? '') &&
      answer.controller !== undefined
    this.#original ??=
      seen.find(isOriginal)?.at ?? (await servingOriginal(this.#options, identity, lineage, signal))
    return this.#original
  }

  async #look(entries: readonly TcpAddress[], signal: AbortSignal): Promise<void> {
    const { advertised, identity, lineage, peers, quorum, log } = this.#options
    const targets = entries.map(entry => ({ entry, source: 'listed' as const }))
    const strangers = new Map<string, { at: TcpAddress; text: string }>()
    const rivals: TcpAddress[] = []
    const earlier: TcpAddress[] = []
    // An empty instance calls back, and so finds this cluster even if `join` does not lead here.
    const seen = await survey(this.#options, targets, { wants: 'look', from: advertised }, signal)
    for (const { at, address, answer } of seen) {
      if (answer.kind !== 'member') continue
      if (answer.clusterId !== identity.clusterId) {
        strangers.set(address, { at, text: `${answer.clusterId} at ${address}` })
        continue
      }
      peers.list(at)
      const theirs = answer.lineage ?? ''
      if (isLater(theirs, lineage)) rivals.push(at)
      else if (isLater(lineage, theirs)) earlier.push(at)
      else if (theirs !== lineage)
        strangers.set(address, { at, text: `one recovered from another disk at ${address}` })
      if (theirs !== lineage) continue
      if (answer.brokerId === identity.brokerId && address !== addressText(advertised))
        rivals.push(at)
      if (quorum.controllerId !== -1 || answer.brokerId === identity.brokerId) continue
      peers.learn(answer.brokerId, at)
      const { controller } = answer
      if (controller === undefined || controller.brokerId === identity.brokerId) continue
      peers.report(controller.brokerId, controller.address)
      quorum.leaderReported(controller.brokerId)
    }
    const at = earlier.length > 0 && (await this.#findOriginal(seen, signal))
    if (at) {
      const address = addressText(at)
      strangers.set(address, { at, text: `the one that this disk was copied from at ${address}` })
    } else rivals.push(...earlier)
    const wasAlone = this.#strangers.length === 0
    this.#strangers = [...strangers.values()]
    if (wasAlone && this.warning !== undefined) log.error(this.warning)
    // The greeting fences the earlier of two generations, and stops the later of two with one id.
    await greet(this.#options, rivals, signal)
    await this.#giveWay(seen, signal)
  }

  /**
   * A member that the cluster cannot continue from must not prevent a restore (LEASE-6). Without a
   * point it stays, or the others would found an empty cluster while the voters' disks may return.
   */
  async #giveWay(seen: readonly Seen[], signal: AbortSignal): Promise<void> {
    const { quorum, restore, startOver, log } = this.#options
    const isInTheWay = (): boolean =>
      quorum.noController !== undefined &&
      areVotersReplaced(quorum.voterIds.length, seen) &&
      quorum.isDispensable
    if (startOver === undefined || !isInTheWay()) return
    if (!(await restore?.isRestorable(signal)) || !isInTheWay()) return
    log.warn(
      'empty instances have replaced the voters, and this broker has no complete copy: it starts ' +
        'again with an empty data directory, so that the backup can be restored',
    )
    startOver()
  }
}
