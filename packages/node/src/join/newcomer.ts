// An instance with an empty data directory, until it has a cluster and a broker id.

import { type Random, uuidFrom } from '@klamm/base'
import { addressText, type ByteStream, type Listener, Notifier } from '@klamm/base/env'
import type { ClusterRestore } from '@klamm/broker/lease'
import { type Lineage, restoredLineage } from '../directory/generation.ts'
import { receiveFirstFrame } from '../peers/first-frame.ts'
import {
  guestFrame,
  type MemberReply,
  type NewcomerReply,
  readGuestRequest,
  type TcpAddress,
} from '../peers/guest.ts'
import { readGreeting } from '../peers/handshake.ts'
import { nextStep, rankOf, surveysNeeded } from './core/formation.ts'
import { FoundingPermission, type PermissionOptions } from './founding-permission.ts'
import { ask, type Seen, type SurveyEnv, survey, type Target } from './survey.ts'

/** A broker's place in a cluster. */
export interface Identity {
  readonly clusterId: string
  readonly brokerId: number
}

export interface Admission extends Identity {
  readonly lineage: Lineage
  /** Undefined for the founder of a new cluster. */
  readonly controller: MemberReply['controller']
}

export interface NewcomerOptions extends SurveyEnv, PermissionOptions {
  readonly random: Random
  /** Set with `backup.restoreIfEmpty`. */
  readonly restore?: ClusterRestore | undefined
}

/** The broker id of the instance that founds a cluster. */
export const founderId = 1

/** The pause between two surveys, in ms: at first, its increase per survey, and at most. */
const pauseMs = { first: 20, more: 10, most: 1_000 }

/**
 * An instance that has called is asked in turn, also if `join` does not name it, until it has not
 * called for `forMs`.
 */
const callers = { forMs: 15_000, most: 1_000 }

/**
 * How long a founder waits for a call from a member that `join` does not lead to, in ms. A member
 * without a controller calls every second.
 */
const objectionMs = 1_500

/** In characters. The reply must fit into a first frame. */
const maxReasonLength = 1_200

export class Newcomer {
  readonly #options: NewcomerOptions
  readonly #news: Notifier
  readonly #permission: FoundingPermission
  /** By address, with the time of the last call. */
  readonly #callers = new Map<string, { readonly entry: TcpAddress; readonly atMs: number }>()
  #own: NewcomerReply
  /** The id of the last cluster that answered. */
  #met: string | undefined
  /** What the instance is waiting for. */
  reason = 'looking for the other instances'
  /** Whether the last survey reached a member of a cluster. */
  seesMember = false

  /** Throws ConfigError. */
  constructor(options: NewcomerOptions) {
    this.#options = options
    this.#permission = new FoundingPermission(options)
    this.#news = new Notifier(options.clock)
    const token = uuidFrom(options.random)
    this.#own = { kind: 'newcomer', token, state: 'empty', rank: rankOf(token, this.#expect, []) }
  }

  /** An instance that has seen a cluster does not found another, whatever becomes of the first. */
  get #expect(): number | undefined {
    return this.#met !== undefined ? undefined : this.#options.expect
  }

  /** Answers the other instances. Keep listening until the result of `enter` is stored. */
  listen(address: TcpAddress): Promise<Listener> {
    return this.#options.sockets.listen(address, stream => void this.#answer(stream))
  }

  /** Joins or founds a cluster, however long that takes. Rejects only with `signal.reason`. */
  async enter(signal: AbortSignal): Promise<Admission> {
    for (let round = 0; ; round++) {
      const admission = await this.#attempt(signal)
      if (admission !== undefined) return admission
      this.#become(this.#met === undefined ? 'empty' : 'joining')
      await this.#news.wait(Math.min(pauseMs.first + round * pauseMs.more, pauseMs.most), signal)
    }
  }

  async #attempt(signal: AbortSignal): Promise<Admission | undefined> {
    const seen = await this.#look(signal)
    const expect = this.#expect
    const { restore } = this.#options
    const rank = rankOf(this.#own.token, expect, seen, this.#permission.isGiven)
    this.#own = { ...this.#own, rank }
    const refusal = this.#permission.refusal(seen)
    // A restore needs no permission, and only the founder finds out whether there is a point.
    const step = nextStep(this.#own, expect, seen, restore ? undefined : refusal)
    if (step.kind === 'join') return this.#join(step.via, signal)
    if (step.kind === 'found') return this.#found(refusal, signal)
    const isBereft = this.#met !== undefined && !this.seesMember
    this.reason = isBereft
      ? `waiting for cluster ${this.#met}, which no longer answers; if it is gone for good, ` +
        'restart this instance'
      : step.reason
    if (restore && this.seesMember)
      this.reason += '. The backup is restored only when no instance of that cluster runs'
    else if (restore && refusal && expect !== undefined)
      this.reason += `. If the backup is empty, ${refusal}`
    return undefined
  }

  async #look(signal: AbortSignal): Promise<Seen[]> {
    const seen = await this.lookAround(signal)
    // The backup's lease shows whether a cluster that no longer answers has ended.
    if (this.#options.restore !== undefined) this.#met = undefined
    for (const { answer } of seen) if (answer.kind === 'member') this.#met = answer.clusterId
    this.seesMember = seen.some(({ answer }) => answer.kind === 'member')
    return seen
  }

  async #remainsFounder(signal: AbortSignal): Promise<boolean> {
    const { advertised, clock, join, restore } = this.#options
    const endMs = clock.monotonicMs() + (join.length === 0 ? 0 : objectionMs)
    for (let passed = 1; ; passed++) {
      const leftMs = endMs - clock.monotonicMs()
      const seen = await this.#look(signal)
      const refusal = restore?.hasPoint ? undefined : this.#permission.refusal(seen)
      if (nextStep(this.#own, this.#expect, seen, refusal).kind !== 'found') return false
      if (passed < surveysNeeded(addressText(advertised), seen)) continue
      if (leftMs <= 0) return true
      await this.#news.wait(Math.max(1, endMs - clock.monotonicMs()), signal)
    }
  }

  async #found(refusal: string | undefined, signal: AbortSignal): Promise<Admission | undefined> {
    const { random, restore } = this.#options
    if (restore && this.#waitsFor(await restore.obstacleToFounding(signal))) return
    if (
      restore?.hasPoint === false &&
      this.#waitsFor(refusal && `the backup is empty, and ${refusal}`)
    )
      return
    this.#become('founding')
    if (!(await this.#remainsFounder(signal))) return
    const lineage = restore
      ? await restore.takeLease(it => restoredLineage(it, random), signal)
      : ''
    if (lineage === undefined) return
    return { clusterId: uuidFrom(random), brokerId: founderId, lineage, controller: undefined }
  }

  #waitsFor(obstacle: string | undefined): boolean {
    this.reason = obstacle ?? 'entering the cluster'
    return obstacle !== undefined
  }

  async #join(via: readonly Seen[], signal: AbortSignal): Promise<Admission | undefined> {
    const { restore } = this.#options
    this.#become('joining')
    if (restore && this.#waitsFor(await restore.obstacleToJoining(signal))) return
    const { answer: member } = this.#options.random.pick(via)
    if (member.kind !== 'member' || member.controller === undefined) return undefined
    const { clusterId, lineage = '', controller } = member
    const answer = await ask(this.#options, controller.address, { wants: 'admit' }, signal)
    const isSame =
      answer.kind === 'member' &&
      answer.clusterId === clusterId &&
      (answer.lineage ?? '') === lineage
    if (isSame && answer.assignedId !== undefined)
      return { clusterId, brokerId: answer.assignedId, lineage, controller }
    const problem = 'problem' in answer ? answer.problem : 'it has no majority of the voters'
    this.reason = `the controller at ${addressText(controller.address)} assigns no id: ${problem}`
    return undefined
  }

  #become(state: NewcomerReply['state']): void {
    this.#own = { ...this.#own, state }
  }

  /** Asks everyone that `join` names, and everyone who has called. */
  lookAround(signal: AbortSignal): Promise<Seen[]> {
    const { join, expect = 0, advertised, clock } = this.#options
    const targets = join.map((entry, i): Target => {
      return { entry, source: i < expect ? 'founders' : 'listed' }
    })
    for (const [key, { entry, atMs }] of this.#callers) {
      if (clock.monotonicMs() - atMs > callers.forMs) this.#callers.delete(key)
      else targets.push({ entry, source: 'caller' })
    }
    return survey(this.#options, targets, { wants: 'look', from: advertised }, signal)
  }

  async #answer(stream: ByteStream): Promise<void> {
    try {
      // A broker calls if a member of its cluster had this address before.
      const read = (value: unknown) => readGuestRequest(value) ?? readGreeting(value)
      const call = await receiveFirstFrame(stream, read, this.#options.clock)
      this.#remember('wants' in call ? call.from : call.address)
      if ('wants' in call && call.permitsFounding) {
        this.#permission.give()
        stream.write([guestFrame({ ...this.#own, reason: this.reason.slice(0, maxReasonLength) })])
      } else if ('wants' in call) stream.write([guestFrame(this.#own)])
      stream.end()
    } catch {
      // Not an instance, or one that gave up.
      stream.destroy()
    }
  }

  #remember(entry: TcpAddress | undefined): void {
    if (entry === undefined) return
    const key = addressText(entry)
    if (key === addressText(this.#options.advertised)) return
    const isNew = !this.#callers.has(key)
    if (isNew && this.#callers.size >= callers.most) return
    this.#callers.set(key, { entry, atMs: this.#options.clock.monotonicMs() })
    if (isNew) this.#news.notify()
  }
}
