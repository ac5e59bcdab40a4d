// The output, log lines and progress of one attempt: passes on those that no earlier run of the
// handler has reported, and stores with each step how far the handler has got with them.

import { Buffer } from 'node:buffer'
import type { Timer } from '@klamm/base/env'
import { outputLimits } from '@klamm/protocol/job-output'
import { jobLimits } from '@klamm/protocol/jobs'
import { KafkaError } from '../../errors.ts'
import { hasCode } from '../errors/errors.ts'
import { asError } from '../errors/thrown.ts'
import type { HeldJob } from '../store/claim-session.ts'
import { base64Of } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import { hashOf, type KeptCalls, keptOf, OutputReplay, type Written } from './output-replay.ts'
import { OutputWriter, type Size } from './output-writer.ts'
import type { WritePlace } from './write-place.ts'

/** `OutputWrite.marks`, a stored format. The hashes `output.own` are stored as `keeps`. */
interface Marks {
  readonly output?: KeptCalls | undefined
  readonly log?: KeptCalls | undefined
  /** The position of the last progress outside steps. */
  readonly progress?: number | undefined
  /**
   * The hashes of the names of the steps that began after such calls, and may have no row. If it is
   * missing, any step may have.
   */
  readonly next?: readonly string[] | undefined
  /** The handler was awaiting such a call, so `next` may lack the step after it. */
  readonly isAwaiting?: true | undefined
}

/** A job thread's call of a step follows the values of its turn well within this time. */
const turnMs = 100

type Line = Pick<Written, 'hash'> & { place: WritePlace }
type Value = Line & { readonly length: number }

/** What is about to be sent to the store. */
interface Checkpoint {
  /** The step whose result or failure it is. */
  readonly step?: string | undefined
  readonly hasFailed?: boolean
  /** Other steps are open. */
  readonly isConcurrent?: boolean
}

export interface ReportHost {
  sendLine(text: string): Promise<void>
  onError(error: unknown): void
  /** Output could not be stored. */
  onFailure(error: Error): void
}

export class JobReports {
  readonly #store: Store
  readonly #held: HeldJob
  readonly #host: ReportHost
  readonly #writer: OutputWriter
  readonly #marks: Marks[]
  /** The calls outside steps that no stored step or wait has followed yet. */
  readonly #values: Value[] = []
  readonly #lines: Line[] = []
  #progress: number | undefined
  readonly #next: string[] = []
  #replay: ReturnType<typeof replayOf>
  #lineCount: number
  #isLogFull = false
  #awaitedCalls = 0
  /** Set while calls wait for the end of their turn. */
  #turnEnd: Timer | undefined

  constructor(store: Store, held: HeldJob, host: ReportHost) {
    const { kept: own = '', keptUntil, marks = [] } = held.job.output ?? {}
    this.#store = store
    this.#held = held
    this.#host = host
    this.#writer = new OutputWriter(store, held, host.onFailure)
    this.#marks = marks.map(text => JSON.parse(text) as Marks)
    // Output that was stored below `klamm.version` 6 has no position.
    const until = keptUntil ?? (held.job.stepEnds ?? 0) - 1
    const late = keptUntil === undefined ? own : undefined
    const next = keptUntil === -1 ? [] : undefined
    if (own !== '') this.#marks.unshift({ output: { until, own, late }, next })
    this.#replay = replayOf(this.#marks)
    this.#lineCount = held.job.logLines ?? 0
  }

  /** Why values that the handler has written are not stored. */
  get failure(): Error | undefined {
    return this.#writer.failure
  }

  /** Throws for a value that is not stored. Returns a promise if the handler should wait. */
  write(value: unknown, place: WritePlace = this.#start): Promise<void> | undefined {
    this.#writer.check()
    const { id } = this.#held.job
    const bytes = this.#store.format.output.encode(value, id, outputLimits.valueBytes)
    const hash = place.step === undefined ? hashOf(bytes) : ''
    this.#append(this.#replay.output.take({ text: base64Of(bytes), hash, place }))
    this.#limitTurn(this.#replay.output)
    const room = this.#writer.room()
    return room && this.awaited(room, place)
  }

  async log(text: string, place: WritePlace = this.#start): Promise<void> {
    const line = { text, hash: hashOf(Buffer.from(text)), place }
    const isOwn = place.step === undefined && !place.isBeside
    // Lines that were written below `klamm.version` 6, or by a worker of 0.4.0, have no marks.
    const lacksMarks = !this.#replay.hasLines && !!this.#held.job.logLines
    if (isOwn && lacksMarks && place.isBehind) this.#lines.push({ hash: line.hash, place })
    else {
      const sent = this.#replay.log.take(line).map(each => this.#sendLine(each))
      this.#limitTurn(this.#replay.log)
      await this.awaited(Promise.all(sent), place)
    }
  }

  /** Call with whatever a write, a log line or progress makes the handler wait for. */
  async awaited(sent: Promise<unknown>, place: WritePlace | undefined): Promise<void> {
    const count = place?.step === undefined ? 1 : 0
    this.#awaitedCalls += count
    await sent.finally(() => (this.#awaitedCalls -= count))
  }

  /** Whether to store the progress that the handler reports here. */
  takesProgress(place: WritePlace = this.#start): boolean {
    if (place.step !== undefined || place.isBeside) return true
    const { position, isBehind, isPrompt } = place
    const until = this.#replay.progress
    if (isBehind || position < until || (position === until && isPrompt)) return false
    this.#progress = position
    return true
  }

  /** The code that made the calls of `turn` has gone on to the step, so a replay makes them too. */
  beginStep(step: string, turn: number | undefined, isStored: boolean): void {
    if (turn === undefined && this.#values.length + this.#lines.length === 0) return
    const hash = hashOf(Buffer.from(step))
    const isNew = !isStored && !this.#replay.next.has(hash)
    if (isNew) this.#next.push(hash)
    if (turn === undefined) return
    const isSurelyNew = isNew && this.#replay.hasAllNext
    this.#send(replay => (isSurelyNew ? replay.endNewTurn(turn) : replay.endTurn(turn)))
    for (const call of [...this.#values, ...this.#lines])
      if (call.place.turn === turn) call.place = { ...call.place, isBeside: false }
  }

  /**
   * Call right before a step or a wait is sent, so that the values are stored first. No later run
   * of the handler reports them again.
   */
  keep(at: Checkpoint): void {
    this.#send(replay => replay.checkpoint())
    const output = keptOf(this.#values.splice(0), at.isConcurrent)
    const log = keptOf(this.#lines.splice(0), at.isConcurrent)
    const [next, isAwaiting] = [this.#next.splice(0), this.#awaitedCalls > 0 || undefined]
    const marks = { output, log, progress: this.#progress, next, isAwaiting }
    this.#progress = undefined
    if ((output ?? log ?? marks.progress ?? next[0]) !== undefined) {
      this.#marks.push(marks)
      const stored = { ...marks, output: output && { ...output, own: undefined } }
      this.#writer.keep({ keeps: output?.own, marks: JSON.stringify(stored) })
    } else this.#writer.keep(undefined)
    if (at.step !== undefined) this.#writer.stepEnded(at.step, at.hasFailed === true)
  }

  /** The handler starts from its top in another thread, because its own has ended. */
  restart(): void {
    this.#writer.restart(sizeOf(this.#values.splice(0)))
    this.#lines.length = this.#next.length = 0
    this.#progress = undefined
    this.#replay = replayOf(this.#marks)
  }

  /** Sends the rest. The promise, if there is one, resolves when that is stored or has failed. */
  end(suspension: Checkpoint | undefined, isHeld: boolean): Promise<void> | undefined {
    // The new step of a held job never starts, and may be a stored one under another name.
    this.#send(replay => [...replay.endTurn(), ...(isHeld ? [] : replay.settle())])
    if (suspension !== undefined) this.keep(suspension)
    return this.#writer.flush()
  }

  /** The place of a handler that has not used its `step` object yet. */
  get #start(): WritePlace {
    const isBehind = this.#held.job.steps?.some(({ after }) => after !== undefined) ?? false
    return { position: 0, isBehind, isPrompt: true }
  }

  #limitTurn({ isUnsure }: OutputReplay): void {
    if (!isUnsure) return
    const { clock } = this.#store.context.core.env
    this.#turnEnd ??= clock.setTimer(turnMs, () => {
      this.#send(replay => replay.endTurn())
      // This starts the write.
      void this.#writer.room()?.catch(() => {})
    })
  }

  /** Sends the lines and values that a replay has held back. `release` must end the turn. */
  #send(release: (replay: OutputReplay) => readonly Written[]): void {
    this.#turnEnd?.cancel()
    this.#turnEnd = undefined
    for (const line of release(this.#replay.log)) this.#sendLine(line).catch(this.#host.onError)
    try {
      this.#append(release(this.#replay.output))
    } catch (error) {
      this.#writer.failure ??= asError(error)
    }
  }

  #append(values: readonly Written[]): void {
    for (const { text, hash, place } of values) {
      this.#writer.append(text, place)
      if (place.step === undefined) this.#values.push({ hash, place, length: text.length })
    }
  }

  async #sendLine({ text, hash, place }: Written): Promise<void> {
    if (this.#lineCount++ >= jobLimits.logLines) return this.#onFullLog()
    if (place.step === undefined) this.#lines.push({ hash, place })
    await this.#host.sendLine(text).catch((error: unknown) => {
      if (!hasCode(error, 'MESSAGE_TOO_LARGE')) throw error
      this.#onFullLog()
    })
  }

  #onFullLog(): void {
    if (this.#isLogFull) return
    this.#isLogFull = true
    const limit = `the limit is ${jobLimits.logLines} lines`
    const message = `the log of job ${this.#held.job.id} is full: ${limit}`
    this.#host.onError(new KafkaError('MESSAGE_TOO_LARGE', message))
  }
}

function replayOf(marks: readonly Marks[]): {
  output: OutputReplay
  log: OutputReplay
  hasLines: boolean
  progress: number
  next: Set<string>
  hasAllNext: boolean
} {
  const lines = marks.flatMap(({ log }) => log ?? [])
  return {
    output: new OutputReplay(marks.flatMap(({ output }) => output ?? [])),
    log: new OutputReplay(lines),
    hasAllNext: marks.every(({ next }) => next !== undefined) && !marks.at(-1)?.isAwaiting,
    hasLines: lines.length > 0,
    next: new Set(marks.flatMap(({ next }) => next ?? [])),
    progress: marks.reduce((last, { progress = -1 }) => Math.max(last, progress), -1),
  }
}

function sizeOf(values: readonly Value[]): Size | undefined {
  const length = values.reduce((sum, each) => sum + each.length, 0)
  return values.length === 0 ? undefined : { count: values.length, length }
}
