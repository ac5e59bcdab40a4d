// Decides which of the slow brokers are demoted, and when they return. Times are measured on the
// monotonic clock of one controller. A new controller starts from zero, so a probation can end
// late, but never early.

import { brokerValue, configuredValue } from '../../config/effective.ts'
import { isTrue, numberOf } from '../../config/topic-config.ts'
import {
  avoidedLeaders,
  awaitedByShutdown,
  type Demotion,
  demotions,
  demotionsRecord,
  keptOutOfIsr,
  leastCopies,
  storedDemotions,
} from '../image/demotions.ts'
import { clusterLayers } from '../image/effective-config.ts'
import type { MetadataImage } from '../image/image.ts'
import { hasRequiredLevels } from '../records/features.ts'
import type { MetadataRecord } from '../records/records.ts'
import { moveLoad } from './move-load.ts'
import { type ControllerState, layersOf } from './state.ts'
import type { HeartbeatRequest } from './types.ts'

export type SlowBroker = Pick<Demotion, 'brokerId' | 'cause' | 'peerId' | 'isSilent'>

/** The result of comparing the brokers at one moment. */
export interface Findings {
  /** The brokers with a replica or a vote, of which at most a minority is demoted. */
  readonly members: readonly number[]
  readonly slow: readonly SlowBroker[]
  /** The brokers that respond and complete their writes, however slowly. */
  readonly working: readonly number[]
}

export interface Times {
  readonly nowMs: number
  /** Only for display. */
  readonly wallMs: number
}

/** Each relapse doubles the probation. */
const probation = { firstMs: 10_000, mostMs: 600_000 }

/**
 * For how long after a return a demotion is a relapse, in ms. The time is short at first, so that
 * rare pauses do not add up to a permanent demotion.
 */
const relapseMs = { brief: 60_000, lasting: 1_800_000 }

/** The stored cause is replaced once another has been found for this long, in ms. */
const otherCauseMs = 3_000

/** Copying all data to a standby pays off once a broker has been slow for this long, in ms. */
const lastingMs = 30_000

/** A demoted broker that has not been seen to work for this many ms hangs, and joins no ISR. */
const hungMs = 5_000

export function isDemotionOn(image: MetadataImage, configs: ReadonlyMap<string, string>): boolean {
  if (!hasRequiredLevels(image)) return false
  return isTrue(brokerValue('klamm.demotion.enable', clusterLayers(image, configs)))
}

export class Demoter {
  /** By broker: when it was demoted, last failed to keep up, and last had no other cause. */
  readonly #times = new Map<number, { demotedMs: number; slowMs: number; causeMs: number }>()
  /** By demoted broker, when it last worked. A very slow one does so only now and then. */
  readonly #workedMs = new Map<number, number>()
  /** An image in which no partition needs a change. */
  #settled: MetadataImage | undefined

  records(state: ControllerState, findings: Findings, times: Times): MetadataRecord[] {
    const { image, options } = state
    const stored = storedDemotions(image)
    const next = isDemotionOn(image, options.staticConfigs)
      ? this.#next(state, findings, times)
      : []
    for (const id of this.#times.keys())
      if (!next.some(({ brokerId }) => brokerId === id)) this.#times.delete(id)
    const verdict = JSON.stringify(next) === JSON.stringify(stored) ? [] : [demotionsRecord(next)]
    if (next.every(({ hasReturned }) => hasReturned)) {
      this.#workedMs.clear()
      return verdict
    }
    if (verdict.length === 0 && image === this.#settled) return []
    const [avoided, out] = [avoidedLeaders(image, next), keptOutOfIsr(next)]
    const changes = moveLoad(state, {
      applies: ({ leader, isr }) => avoided.includes(leader) || isr.some(id => out.includes(id)),
      avoided,
      leavingIsr: out,
      leastCopies,
    })
    if (verdict.length + changes.length === 0) this.#settled = image
    return [...verdict, ...changes]
  }

  /**
   * Whether a broker that asks to shut down must first let a demoted one rejoin its ISRs. Only the
   * broker knows how long it can wait: it asks to be fenced when its time is up.
   */
  delaysShutdown({ image }: ControllerState, { brokerId, wantFence }: HeartbeatRequest): boolean {
    return !wantFence && awaitedByShutdown(image, brokerId).length > 0
  }

  #next(state: ControllerState, findings: Findings, { nowMs, wallMs }: Times): Demotion[] {
    const { image } = state
    const { members, slow, working } = findings
    let all = storedDemotions(image).flatMap(each => this.#aged(image, each, findings, nowMs) ?? [])
    const counted = () => all.filter(each => !each.hasReturned && members.includes(each.brokerId))
    const release = (one: Demotion): void => {
      all = all.map(each => (each === one ? returned(each) : each))
    }
    const minority = Math.max(0, Math.floor((members.length - 1) / 2))
    for (const each of counted().slice(minority)) release(each)
    for (const { brokerId, cause, peerId } of slow) {
      const before = all.find(each => each.brokerId === brokerId)
      if ((before !== undefined && !before.hasReturned) || !staysUp(state, brokerId)) continue
      if (counted().length >= minority) {
        // A broker on probation is better than a slow one, and a slow one better than a hung one.
        const isHung = !working.includes(brokerId)
        const better =
          counted().find(each => keepsUp(findings, each.brokerId)) ??
          counted().find(each => isHung && working.includes(each.brokerId))
        if (better === undefined) continue
        release(better)
      }
      const doubledMs = before === undefined ? probation.firstMs : 2 * before.probationMs
      const demotion = {
        brokerId,
        brokerEpoch: image.cluster.broker(brokerId)?.epoch ?? -1,
        cause,
        ...(peerId !== undefined && { peerId }),
        sinceMs: wallMs,
        probationMs: Math.min(doubledMs, probation.mostMs),
      }
      all = [...all.filter(each => each !== before), demotion]
      this.#times.delete(brokerId)
    }
    const lagMs = numberOf(configuredValue('replica.lag.time.max.ms', layersOf(state)) ?? '0')
    const stopping = members.filter(id => image.cluster.isActive(id) && !staysUp(state, id))
    return all.map(each => {
      if (each.hasReturned) return each
      const { brokerId, probationMs } = each
      const { demotedMs, slowMs } = this.#timesOf(brokerId, nowMs)
      if (working.includes(brokerId)) this.#workedMs.set(brokerId, nowMs)
      const works = nowMs - (this.#workedMs.get(brokerId) ?? Number.NEGATIVE_INFINITY) < hungMs
      const isNeeded = works && stopping.some(id => id !== brokerId)
      const isEarly = each.mayBeInSync !== false && nowMs - demotedMs < lagMs
      const isLasting = each.isLasting || Math.max(slowMs - demotedMs, probationMs) >= lastingMs
      const isSilent = slow.some(found => found.brokerId === brokerId && found.isSilent)
      return { ...each, mayBeInSync: isNeeded || isEarly, isLasting, isSilent }
    })
  }

  /** The entry after the passing of time; undefined if it is forgotten. */
  #aged(image: MetadataImage, each: Demotion, findings: Findings, nowMs: number) {
    const broker = image.cluster.broker(each.brokerId)
    if (broker === undefined) return undefined
    const times = this.#timesOf(broker.id, nowMs)
    const keptMs = each.probationMs + (each.isLasting ? relapseMs.lasting : relapseMs.brief)
    if (each.hasReturned) return nowMs - times.slowMs < keptMs ? each : undefined
    if (!keepsUp(findings, broker.id)) times.slowMs = nowMs
    // A new process may run on another machine, and a rolling restart waits for it.
    const isOver = broker.epoch !== each.brokerEpoch || nowMs - times.slowMs >= each.probationMs
    if (isOver) return returned(each)
    const { cause, peerId } = findings.slow.find(({ brokerId }) => brokerId === broker.id) ?? each
    if (cause === each.cause && peerId === each.peerId) times.causeMs = nowMs
    if (nowMs - times.causeMs < otherCauseMs) return each
    const { peerId: _earlier, ...rest } = each
    return { ...rest, cause, ...(peerId !== undefined && { peerId }) }
  }

  #timesOf(brokerId: number, nowMs: number) {
    const times = this.#times.get(brokerId) ?? { demotedMs: nowMs, slowMs: nowMs, causeMs: nowMs }
    this.#times.set(brokerId, times)
    return times
  }
}

/**
 * The voter that takes over from a controller that is demoted, or at one end of a bad link.
 * Undefined if the controller stays.
 */
export function controllerSuccessor(
  image: MetadataImage,
  controllerId: number,
  voterIds: readonly number[],
  findings: Findings,
): number | undefined {
  const unfit = demotions(image).flatMap(({ brokerId, peerId }) => [brokerId, peerId])
  if (!unfit.includes(controllerId)) return undefined
  return voterIds.find(id => !unfit.includes(id) && keepsUp(findings, id))
}

function keepsUp({ slow, working }: Findings, id: number): boolean {
  return working.includes(id) && !slow.some(({ brokerId }) => brokerId === id)
}

function staysUp({ image, heartbeats }: ControllerState, id: number): boolean {
  const intent = heartbeats.intent(id) ?? 'stay'
  return image.cluster.isActive(id) && intent === 'stay' && !heartbeats.hasEnded(id)
}

function returned(demotion: Demotion): Demotion {
  return { ...demotion, hasReturned: true }
}
