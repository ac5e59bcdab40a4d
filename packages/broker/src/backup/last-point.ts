// The last restore point of brokers that are stopped separately, but at about the same time. Each
// that finds no other going on has all of them close their clients, and asks the controller for a
// point. It then tells the others, because they may have no quorum once it has left (BAK-9).

import { type Clock, Deadline, type Logger, NetworkError, TimeoutError } from '@klamm/base/env'
import { BackupRound, errorCodes, KafkaError } from '@klamm/protocol'
import type { MetadataImage } from '../metadata/index.ts'
import type { SendToBroker } from '../network/peer-channels.ts'
import { decode, encode } from './codec.ts'
import { type PeerPhase, type StopPhase, type StopPlan, stopPlan } from './core/stop-plan.ts'
import { servingBrokers } from './rounds.ts'

export interface LastPointOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly log: Logger
  readonly send: SendToBroker
  readonly image: () => MetadataImage
  readonly voterIds: () => readonly number[]
  /** -1 if none is known. */
  readonly controllerId: () => number
  readonly closeClients: () => Promise<void>
  /** See `Backups.makeLastPoint`. */
  readonly makePoint: (signal: AbortSignal) => Promise<string | undefined>
}

/** `made` and `saved` report a point. With `saved`, it began after the receiver had closed. */
type Action = 'report' | 'close' | 'point' | 'made' | 'saved'

/** The body of a BackupRound request. */
export interface StopRequest {
  readonly step: 'stop'
  readonly action: Action
  /** The sender's broker id. */
  readonly from: number
}

interface StopReply {
  readonly phase: PeerPhase
  /** The result of `point`, if the broker is the controller. */
  readonly point?: { readonly problem: string | undefined }
}

/** The step `stop` belongs to no round. */
const round = { term: -2, round: 0 }

/** In ms: for a short response, for the election of a controller, for the upload, between tries. */
const times = { responseMs: 1_000, electionMs: 3_000, uploadMs: 10_000, pauseMs: 100 }

export class LastPoint {
  readonly #options: LastPointOptions
  readonly #saved = new AbortController()
  #phase: StopPhase = 'serving'
  /** The broker that has last made a point for its stop. That counts until it registers again. */
  #savedBy: { readonly id: number; readonly epoch: number } | undefined

  constructor(options: LastPointOptions) {
    this.#options = options
  }

  announce(phase: 'finishing' | 'stopping'): void {
    if (this.#phase === 'serving' || this.#phase === 'finishing') this.#phase = phase
  }

  /**
   * Call it before the broker gives up its leaderships. Resolves with the problem if the whole
   * cluster stops, and no point could be made for that.
   */
  async make(limitMs: number): Promise<string | undefined> {
    const { clock } = this.#options
    using whole = new Deadline(clock, limitMs, 'the upload', this.#saved.signal)
    const plan = await this.#plan(clock.monotonicMs() + limitMs / 2, whole.signal)
    using upload = new Deadline(clock, times.uploadMs, 'the upload', whole.signal)
    if (plan === 'point' || plan === 'wait')
      await this.#point(this.#brokerIds, 'made', upload.signal)
    if (plan !== 'last' && this.#phase !== 'closed') return undefined
    const problem = await this.#makeTogether(upload.signal)
    return this.#saved.signal.aborted ? undefined : problem
  }

  async answer({ action, from }: StopRequest, signal: AbortSignal): Promise<StopReply> {
    if (action === 'made') this.#savedBy = { id: from, epoch: this.#epochOf(from) ?? -1 }
    if (action === 'close' && this.#phase === 'stopping') {
      await this.#options.closeClients()
      if (this.#phase === 'stopping') this.#phase = 'closed'
    }
    if (action === 'saved' && this.#phase === 'closed') {
      this.#phase = 'saved'
      this.#saved.abort()
    }
    if (action !== 'point') return { phase: this.#phase }
    try {
      return { phase: this.#phase, point: { problem: await this.#options.makePoint(signal) } }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return { phase: this.#phase }
    }
  }

  async #plan(waitUntilMs: number, signal: AbortSignal): Promise<StopPlan> {
    const { clock, voterIds } = this.#options
    for (; ; await clock.sleep(times.pauseMs)) {
      using limit = new Deadline(clock, times.responseMs, 'its response', signal)
      const plan = stopPlan(await this.#askAll(this.#brokerIds, 'report', limit.signal), voterIds())
      if (plan !== 'wait' || clock.monotonicMs() >= waitUntilMs) return plan
    }
  }

  async #makeTogether(signal: AbortSignal): Promise<string | undefined> {
    const { clock, log, controllerId } = this.#options
    const phases = await this.#askAll(this.#brokerIds, 'close', signal)
    const closedIds = [...phases.keys()].filter(id => phases.get(id) === 'closed')
    const endMs = clock.monotonicMs() + times.electionMs
    let problem: string | undefined
    do {
      const point = await this.#point(closedIds, 'saved', signal)
      if (point !== undefined && point.problem === undefined) return undefined
      problem = point?.problem ?? problem
      await clock.sleep(times.pauseMs, signal).catch(() => undefined)
    } while (!signal.aborted && clock.monotonicMs() < endMs)
    if (signal.aborted && controllerId() !== -1) problem ??= 'the upload took too long'
    if (problem !== undefined || this.#saved.signal.aborted) return problem
    const by = this.#savedBy
    if (by === undefined || this.#epochOf(by.id) !== by.epoch) return 'no controller is elected'
    log.warn(`no controller is elected: the last restore point is from the stop of broker ${by.id}`)
    return undefined
  }

  /** Asks the controller for a point, and tells the brokers `ids` if it was made. */
  async #point(
    ids: readonly number[],
    news: 'made' | 'saved',
    signal: AbortSignal,
  ): Promise<StopReply['point']> {
    const { clock, controllerId } = this.#options
    const { point } = await this.#ask(controllerId(), 'point', signal)
    using limit = new Deadline(clock, times.responseMs, 'its response')
    if (point !== undefined && point.problem === undefined)
      await this.#askAll(ids, news, limit.signal)
    return point
  }

  #epochOf(brokerId: number): number | undefined {
    return this.#options.image().cluster.broker(brokerId)?.epoch
  }

  get #brokerIds(): number[] {
    return [...new Set([this.#options.brokerId, ...servingBrokers(this.#options.image())])]
  }

  async #askAll(
    ids: readonly number[],
    action: Action,
    signal: AbortSignal,
  ): Promise<Map<number, PeerPhase>> {
    const replies = ids.map(async id => [id, (await this.#ask(id, action, signal)).phase] as const)
    return new Map(await Promise.all(replies))
  }

  async #ask(id: number, action: Action, signal: AbortSignal): Promise<StopReply> {
    const { brokerId, send } = this.#options
    if (id === -1) return { phase: 'gone' }
    const stop = { step: 'stop', action, from: brokerId } as const
    try {
      signal.throwIfAborted()
      if (id === brokerId) return await this.answer(stop, signal)
      const request = { body: encode({ ...stop, round }) }
      const { errorCode, body } = await send(id, BackupRound, 0, request, signal)
      const reply = errorCode === errorCodes.NONE ? decode<Partial<StopReply>>(body) : {}
      return { phase: 'serving', ...reply }
    } catch (error) {
      if (signal.aborted || error instanceof TimeoutError) return { phase: 'silent' }
      if (error instanceof NetworkError) return { phase: 'gone' }
      throw error
    }
  }
}
