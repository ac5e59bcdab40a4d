// `job.write` for one attempt: collects values for a moment, so that many share a commit, and makes
// the handler wait while the brokers are behind.

import { assert } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import { type OutputWrite, outputLimits } from '@klamm/protocol/job-output'
import { jobLimits } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { outputBufferLength, outputLingerMs } from '../common/limits.ts'
import { cancelledError, lockLostError } from '../errors/errors.ts'
import { asError } from '../errors/thrown.ts'
import type { HeldJob } from '../store/claim-session.ts'
import type { Store } from '../store/store.ts'
import type { WritePlace } from './write-place.ts'

export interface Size {
  count: number
  length: number
}

interface Piece extends OutputWrite {
  readonly values: string[]
  restarts?: true | undefined
}

/** What a buffered value counts beyond its text. */
const valueOverhead = 16

export class OutputWriter {
  /** Why values that the handler has written are not stored. Nothing is sent after that. */
  failure: Error | undefined
  readonly #store: Store
  readonly #held: HeldJob
  readonly #onFailure: (error: Error) => void
  /** How many values the job has ever written, and the size of those that are not void. */
  #index: number
  #count: number
  #length: number
  #pieces: Piece[] = []
  #pieceLength = 0
  /** The length of the values in `#pieces`, and of those that are being sent. */
  #unsent = 0
  #unconfirmed = 0
  #restarts: true | undefined
  /** What the current call of each step's function has written, and what a failed one has. */
  readonly #writing = new Map<string, Size>()
  readonly #failed = new Map<string, Size>()
  #timer: Timer | undefined
  #sending: Promise<void> | undefined
  /** What `write` returns while the buffer is full. */
  #room: PromiseWithResolvers<void> | undefined

  constructor(store: Store, held: HeldJob, onFailure: (error: Error) => void) {
    const { count = 0, length = 0, voidCount = 0 } = held.job.output ?? {}
    this.#store = store
    this.#held = held
    this.#onFailure = onFailure
    this.#index = count + voidCount
    this.#count = count
    this.#length = length
  }

  /** Throws if no value can be stored. */
  check(): void {
    if (this.failure !== undefined) throw this.failure
    if (this.#held.revoked !== undefined) throw this.#claimEnded()
  }

  /** Throws if the job's output is full. */
  append(text: string, { step }: WritePlace): void {
    if (step !== undefined) {
      this.#discount(this.#failed.get(step))
      this.#failed.delete(step)
    }
    if (this.#count >= outputLimits.values || this.#length + text.length > outputLimits.length) {
      const limit = `${outputLimits.values} values and ${outputLimits.length * 0.75} bytes`
      const message = `the output of job ${this.#held.job.id} is full: the limit is ${limit}`
      throw new KafkaError('MESSAGE_TOO_LARGE', message)
    }
    const isFirst = (step !== undefined && !this.#writing.has(step)) || undefined
    if (step !== undefined) this.#charge(step, { count: 1, length: text.length })
    const last = this.#pieces.at(-1)
    const isFull =
      this.#pieceLength >= outputLimits.pieceLength || last?.values.length === jobLimits.items
    const isAlike = last !== undefined && last.step === step
    const piece =
      isAlike && !isFirst && !isFull ? last : this.#addPiece({ values: [], step, isFirst })
    piece.values.push(text)
    this.#count += 1
    this.#length += text.length
    this.#pieceLength += text.length
    this.#unsent += text.length + valueOverhead
    this.#index += 1
  }

  /** Call after `append`. Returns a promise if the handler should wait. */
  room(): Promise<void> | undefined {
    this.#sendSoon()
    if (this.#unsent + this.#unconfirmed < outputBufferLength) return undefined
    this.#room ??= Promise.withResolvers()
    return this.#room.promise
  }

  /** Sends the values, and these fields after them. */
  keep(kept: Pick<OutputWrite, 'keeps' | 'marks'> | undefined): void {
    if (kept) Object.assign(this.#pieces.at(-1) ?? this.#addPiece({ values: [] }), kept)
    this.#send()
  }

  /** The handler starts from its top, without having gone past the `unkept` values. */
  restart(unkept: Size | undefined): void {
    this.#send()
    const sizes = [...(unkept ? [unkept] : []), ...this.#writing.values()]
    for (const size of sizes) this.#discount(size)
    this.#writing.clear()
    if (this.#index > 0) this.#restarts = true
    // They are void even if the handler writes nothing in their place.
    if (sizes.length > 0) this.keep({})
  }

  /** The function's next call starts its output anew. */
  stepEnded(name: string, hasFailed: boolean): void {
    const size = this.#writing.get(name)
    if (hasFailed && size !== undefined) this.#failed.set(name, size)
    this.#writing.delete(name)
  }

  /** The promise, if there is one, resolves when all values are stored, or that has failed. */
  flush(): Promise<void> | undefined {
    this.#send()
    return this.#sending
  }

  #charge(step: string, { count, length }: Size): void {
    const size = this.#writing.get(step) ?? { count: 0, length: 0 }
    size.count += count
    size.length += length
    this.#writing.set(step, size)
  }

  #discount(size: Size | undefined): void {
    if (size === undefined) return
    this.#count -= size.count
    this.#length -= size.length
  }

  #addPiece(piece: Piece): Piece {
    piece.restarts = this.#restarts
    this.#restarts = undefined
    this.#pieces.push(piece)
    this.#pieceLength = 0
    return piece
  }

  /** While a write is under way the next one grows, so a busy broker gets fewer of them. */
  #sendSoon(): void {
    if (this.#sending !== undefined || this.#pieces.length === 0) return
    if (this.#unsent >= outputLimits.pieceLength) this.#send()
    else this.#timer ??= this.#store.context.core.env.clock.setTimer(outputLingerMs, this.#send)
  }

  readonly #send = (): void => {
    this.#timer?.cancel()
    this.#timer = undefined
    const [pieces, length] = [this.#pieces, this.#unsent]
    if (pieces.length === 0 || this.failure !== undefined) return
    const { job, session } = this.#held
    this.#pieces = []
    this.#unsent = 0
    this.#unconfirmed += length
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#sending = promise
    // Operations finish in order, so the last one stands for all.
    const settle = (index: number, isStored: unknown, error: unknown): void => {
      if (isStored !== true) this.#fail(error)
      if (index < pieces.length - 1) return
      this.#unconfirmed -= length
      assert(this.#unconfirmed >= 0, 'output is confirmed once')
      if (this.#sending === promise) this.#sending = undefined
      if (this.#unsent + this.#unconfirmed < outputBufferLength) {
        this.#room?.resolve()
        this.#room = undefined
      }
      this.#sendSoon()
      resolve()
    }
    pieces.forEach((piece, index) => {
      const operation = { op: 'write', claim: job.claim, ...piece } as const
      this.#store.operations.enqueue(session.partition, operation, { settle }, index)
    })
  }

  /** Without an error, the claim has ended, which the worker learns with its next response. */
  #fail(error: unknown): void {
    if (this.failure !== undefined) return
    this.failure = error === undefined ? this.#claimEnded() : asError(error)
    this.#pieces = []
    this.#room?.reject(this.failure)
    this.#room = undefined
    if (error !== undefined) this.#onFailure(this.failure)
  }

  #claimEnded(): KafkaError {
    const { job, revoked } = this.#held
    if (revoked === 'cancelled') return cancelledError(job.id)
    return lockLostError(job.id, 'its output was not stored')
  }
}
