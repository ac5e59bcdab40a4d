// A group coordinator in virtual time, with seeded fault injection: requests and responses are
// delayed or lost, appends fail, replication stalls, and another broker takes over with a compacted
// log.

import { type Random, seededRandom } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { Groups } from '../../group/core/groups.ts'
import type { GroupConfig } from '../../group/core/types.ts'
import { Timers } from '../../runtime/core/timers.ts'
import { TestContext } from '../test-context.ts'
import { compacted, type TestBatch, type TestLog } from '../test-log.ts'
import { type Asked, type GroupMachine, TestShard } from '../test-shard.ts'

export interface SimulationOptions {
  readonly seed: number
  /** Injects a bug into the groups. */
  readonly wrap?: (groups: Groups) => GroupMachine
  /** A bug in the driver: responses are sent when their records are appended. */
  readonly answersEarly?: boolean
  /** A bug in the driver: it serves requests before it has read the end of the log. */
  readonly loadsPartly?: boolean
}

export type Answered<Reply> =
  | { readonly error: ErrorName; readonly reply: undefined }
  | { readonly error: undefined; readonly reply: Reply }

export interface Call<Reply> {
  /** Runs when the request reaches the coordinator. */
  readonly ask: (shard: TestShard) => Asked<Reply>
  /** Runs when the response leaves the coordinator. */
  readonly seen?: (answer: Answered<Reply>) => void
  /** Runs when the response reaches the client. */
  readonly done?: (answer: Answered<Reply>) => void
  /** Requests with the same connection do not overtake each other; a late one is dropped. */
  readonly connection?: object | undefined
}

export class SimulatedCoordinator {
  readonly random: Random
  readonly context = new TestContext()
  /** Called after every event, with the batches that it appended. */
  onEvent: (appended: readonly TestBatch[]) => void = () => {}
  readonly #options: SimulationOptions
  readonly #config: Partial<GroupConfig>
  readonly #events = new Timers<() => void>()
  readonly #waiting = new Map<Asked<unknown>, (answer: Answered<never>) => void>()
  /** The id of the latest request that has arrived on each connection. */
  readonly #arrived = new Map<object, number>()
  #shard: TestShard
  #isUp = true
  /** No record is committed before this time. */
  #stalledUntilMs = 0
  #durableOffset = 0
  #scheduledOffset = 0
  #lastId = 0
  #nowMs = 0
  #isFaulty = true

  constructor(options: SimulationOptions, config: Partial<GroupConfig>) {
    this.#options = options
    this.#config = config
    this.random = seededRandom(options.seed)
    this.#shard = this.#openShard({ batches: [], endOffset: 0 })
  }

  get shard(): TestShard {
    return this.#shard
  }

  get nowMs(): number {
    return this.#nowMs
  }

  get isUp(): boolean {
    return this.#isUp
  }

  get isFaulty(): boolean {
    return this.#isFaulty
  }

  /** A summary of the log; the same seed gives the same trace. */
  get trace(): string {
    return this.#shard.log.batches
      .map(({ records, endOffset }) => `${endOffset}${records.map(({ kind }) => kind)}`)
      .join(' ')
  }

  nextId(): number {
    this.#lastId += 1
    return this.#lastId
  }

  after(delayMs: number, run: () => void): void {
    this.#events.set(`${this.nextId()}`, this.#nowMs + delayMs, run)
  }

  every(periodMs: number, run: () => void): void {
    this.after(periodMs, () => {
      run()
      this.every(periodMs, run)
    })
  }

  /** Sends a request over the network. */
  send<Reply>({ ask, seen, done, connection }: Call<Reply>): void {
    if (this.#isLost()) return
    const id = this.nextId()
    const reply = (answer: Answered<Reply>) => {
      if (!this.#isLost()) this.after(this.#latencyMs(), () => done?.(answer))
    }
    this.after(this.#latencyMs(), () => {
      if (connection !== undefined) {
        if (id < (this.#arrived.get(connection) ?? 0)) return
        this.#arrived.set(connection, id)
      }
      if (!this.#isUp) reply({ error: 'NOT_COORDINATOR', reply: undefined })
      else {
        this.whenAnswered(ask(this.#shard), answer => {
          seen?.(answer)
          reply(answer)
        })
      }
    })
  }

  whenAnswered<Reply>(asked: Asked<Reply>, settle: (answer: Answered<Reply>) => void): void {
    if (asked.isAnswered) settle(answerOf(asked))
    else this.#waiting.set(asked as Asked<unknown>, settle)
  }

  runFor(durationMs: number): void {
    const untilMs = this.#nowMs + durationMs
    for (;;) {
      const next = Math.min(
        this.#events.nextDeadlineMs() ?? untilMs,
        this.#isUp ? (this.#shard.nextDeadlineMs() ?? untilMs) : untilMs,
        untilMs,
      )
      this.#nowMs = Math.max(this.#nowMs, next)
      if (this.#isUp) this.#shard.advance(this.#nowMs - this.#shard.nowMs)
      this.#events.takeDue(this.#nowMs)?.operation()
      this.#resolvePatterns()
      this.onEvent(this.#replicate())
      const isDue = (this.#events.nextDeadlineMs() ?? Number.POSITIVE_INFINITY) <= this.#nowMs
      if (this.#nowMs >= untilMs && !isDue) return
    }
  }

  /** Injects one fault of the coordinator or its log. */
  harm(): void {
    const what = this.random.below(8)
    if (what < 2) this.#failOver()
    else if (what < 5) this.#stalledUntilMs = this.#nowMs + this.random.below(10_000)
    else {
      this.#shard.refusal = 'NOT_ENOUGH_REPLICAS'
      this.after(this.random.below(4_000), () => {
        this.#shard.refusal = undefined
      })
    }
  }

  heal(): void {
    this.#isFaulty = false
    this.#stalledUntilMs = 0
    this.#shard.refusal = undefined
  }

  #openShard(log: TestLog): TestShard {
    const { wrap, answersEarly } = this.#options
    const shard = new TestShard({
      config: this.#config,
      context: this.context,
      log,
      nowMs: this.#nowMs,
      ...(wrap === undefined ? {} : { wrap }),
      onAnswer: asked => {
        const settle = this.#waiting.get(asked)
        this.#waiting.delete(asked)
        settle?.(answerOf(asked) as Answered<never>)
      },
    })
    shard.commitsAtOnce = answersEarly === true
    return shard
  }

  #isLost(): boolean {
    return this.#isFaulty && this.random.chance(0.01)
  }

  #latencyMs(): number {
    return this.random.below(this.#isFaulty && this.random.chance(0.05) ? 3_000 : 20)
  }

  #resolvePatterns(): void {
    const shard = this.#shard
    for (const operation of shard.takeResolutions()) {
      this.after(this.#latencyMs(), () => {
        if (shard === this.#shard && this.#isUp) shard.schedule(`${this.nextId()}`, operation)
      })
    }
  }

  /** Commits the new batches a little later, and returns them. */
  #replicate(): readonly TestBatch[] {
    const shard = this.#shard
    const { batches, endOffset } = shard.log
    if (endOffset === this.#scheduledOffset) return []
    const last = batches.findLastIndex(batch => batch.endOffset <= this.#scheduledOffset)
    this.#scheduledOffset = endOffset
    const commit = () => {
      if (shard !== this.#shard || !this.#isUp) return
      if (this.#nowMs < this.#stalledUntilMs) {
        this.after(Math.min(this.#stalledUntilMs - this.#nowMs, 1_000), commit)
        return
      }
      this.#durableOffset = Math.max(this.#durableOffset, endOffset)
      shard.commit(this.#durableOffset)
    }
    this.after(this.random.below(this.#isFaulty ? 300 : 20), commit)
    return batches.slice(last + 1)
  }

  /** Another broker takes over with all committed batches and possibly some uncommitted ones. */
  #failOver(): void {
    if (!this.#isUp) return
    const { log } = this.#shard
    const kept = log.batches.filter(({ endOffset }) => endOffset <= this.#durableOffset)
    for (const batch of log.batches.slice(kept.length)) {
      if (this.random.chance(0.5)) break
      kept.push(batch)
    }
    const endOffset = kept.at(-1)?.endOffset ?? 0
    this.#durableOffset = endOffset
    this.#isUp = false
    const waiting = [...this.#waiting.values()]
    this.#waiting.clear()
    for (const settle of waiting) settle({ error: 'NOT_COORDINATOR', reply: undefined })
    const isPartial = this.#options.loadsPartly === true
    const batches = isPartial
      ? kept.slice(0, -3)
      : compacted(kept, this.random.below(kept.length + 1))
    this.after(this.random.below(4_000), () => {
      this.#shard = this.#openShard({ batches, endOffset })
      this.#scheduledOffset = endOffset
      this.#isUp = true
    })
  }
}

function answerOf<Reply>(asked: Asked<Reply>): Answered<Reply> {
  const { error } = asked
  return error === undefined ? { error, reply: asked.reply } : { error, reply: undefined }
}
