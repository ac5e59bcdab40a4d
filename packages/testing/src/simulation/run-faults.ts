// Decides which faults one run gets, and records them and what the programs' handlers did. Each
// fault has an id, so that a run can be repeated with any subset of its faults.

import { Buffer } from 'node:buffer'
import { inspect } from 'node:util'
import { murmur2 } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import type { Scheduler } from '@klamm/sim'
import type { Aim, AimedKind, Place, Ranks } from './aim.ts'
import type { RealLocks } from './real-locks.ts'

/** One call of a handler. */
export interface Work {
  /** Names the handler. It is the same in all instances of a program. */
  readonly handler: string
  /** One for each of its messages or jobs. A redelivery has the same. */
  readonly ids: readonly string[]
  /** The start of its data. */
  readonly text: string
  readonly job: WorkedJob | undefined
}

interface WorkedJob {
  readonly attemptsMade: number
  /** Whether one more interruption would fail it permanently. */
  readonly isLastChance?: boolean
  /** The longest time until it runs again after an interruption, if that is known. */
  readonly redeliveryMs?: number
}

export interface StoryLine {
  readonly text: string
  readonly ids: readonly string[]
  readonly isFault: boolean
}

export interface RunPlan {
  readonly seed: number
  readonly kinds: readonly AimedKind[]
  readonly aim: Aim
  readonly locks: RealLocks
  /** Creates the error of a failed real call. Undefined if none may fail. */
  readonly realError: (() => unknown) | undefined
  /** The ids of the only faults to inject. */
  readonly replay: readonly string[] | undefined
}

export const tickMs = 100
/** Programs are idle after this long without a handler or a send. It is longer than a rebalance. */
const idleMs = 4_000
const maxDrainMs = 10_000
/** How long interrupted work is waited for: longer than a session or a job's lock. */
const redeliveryMs = 60_000
/** The same, once a handler has failed for it, perhaps for the last time. */
const retryMs = 10_000
/** After this much waiting, brokers are spared too: a longer run must not be a harsher one. */
const harshWaitMs = 15_000
const maxAddedMs = 300_000
const maxLines = 100_000

export class RunFaults {
  /** The ids of the faults so far. */
  readonly injected: string[] = []
  readonly story: StoryLine[] = []
  /** The handlers that are running, with the names of their programs. */
  readonly running = new Map<Work, string>()
  /** The ids of interrupted jobs that have not run again, even if the wait for them has ended. */
  readonly missingJobs = new Set<string>()
  programCount = 0
  /** `draining` is the time in which `heal` waits for the programs. */
  phase: 'faults' | 'draining' | 'healed' = 'faults'
  /** The time spent waiting for programs to recover, which no time limit counts. */
  addedMs = 0
  readonly plan: RunPlan
  readonly scheduler: Scheduler
  readonly #passes = new Map<string, number>()
  /** By the id of interrupted work, until when it is waited for. */
  readonly #interrupted = new Map<string, number>()
  #maxAddedMs = maxAddedMs
  #activeAtMs = 0
  #disturbedUntilMs = 0

  constructor(plan: RunPlan, scheduler: Scheduler) {
    this.plan = plan
    this.scheduler = scheduler
  }

  /** Whether an aimed fault is in progress, or interrupted work has yet to run again. */
  get isRecovering(): boolean {
    return this.#interrupted.size > 0 || this.scheduler.nowMs < this.#disturbedUntilMs
  }

  /** Lets aimed faults go on until the programs are idle, and waits for their recovery. */
  async drain(clock: Clock): Promise<void> {
    this.phase = 'draining'
    this.busy()
    let leftMs = this.plan.kinds.length > 0 ? maxDrainMs : 0
    while (this.isRecovering || (leftMs > 0 && this.scheduler.nowMs < this.#activeAtMs + idleMs)) {
      if (!this.isRecovering) leftMs -= tickMs
      await clock.sleep(tickMs)
    }
    this.phase = 'healed'
  }

  get hasInterruptedWork(): boolean {
    return this.#interrupted.size > 0
  }

  addProgram(): void {
    if (this.programCount++ === 0) this.#tick()
  }

  /** Notes that a program is active, or will be disturbed for `durationMs`. */
  busy(durationMs = 0): void {
    this.#activeAtMs = this.scheduler.nowMs
    this.#disturbedUntilMs = Math.max(this.#disturbedUntilMs, this.#activeAtMs + durationMs)
  }

  /** Whether to inject a fault that was scheduled for a random time. */
  admits(id: string, text: string): boolean {
    const isSpared = this.isRecovering && (!id.startsWith('broker') || this.addedMs > harshWaitMs)
    if (this.plan.locks.areExpected && this.running.size > 0 && !id.startsWith('broker'))
      return false
    if (!(this.plan.replay?.includes(id) ?? !isSpared)) return false
    this.injected.push(id)
    this.tell(text, undefined, true)
    return true
  }

  /**
   * Returns the fault for a program that passes a point, and a random number for this pass. Both
   * are tied to the work's data and not to the time, so they stay when other faults are removed.
   */
  at(place: Place, work: Work | undefined, ranks: Ranks, fits: (kind: AimedKind) => boolean) {
    const { seed, kinds, aim, replay } = this.plan
    const point = place.name
    const key = `${short(point)}.${short(work?.text ?? '')}`
    const pass = `${key}.${this.#count(key)}`
    const possible = kinds.filter(each => fits(each) && (each !== 'pause' || this.programCount > 1))
    const open = this.phase === 'healed' ? undefined : possible
    const isListed = (kind: AimedKind) => replay?.includes(`${kind}.${pass}`)
    const isRepeat = work !== undefined && this.#count(`${point} ${work.ids[0]}`) > 1
    const kind = replay ? open?.find(isListed) : aim.choose(place, ranks, isRepeat, open)
    if (kind !== undefined) this.injected.push(`${kind}.${pass}`)
    return { kind, share: hash(`${seed} ${pass}`) / 2 ** 31 }
  }

  began(program: string, work: Work): void {
    this.running.set(work, program)
    const isAgain = work.ids.filter(id => this.#count(id) > 1).length > 0
    // A job that has waited for a step runs again within the same attempt.
    if (isAgain && work.job?.attemptsMade !== 0) this.plan.aim.counts.redeliveries += 1
    this.tell(`${program} got ${work.text}${isAgain ? ' again' : ''} (${work.handler})`, work)
  }

  ended(program: string, work: Work, failure?: string): void {
    this.running.delete(work)
    for (const id of work.ids) this.missingJobs.delete(id)
    const endMs = this.scheduler.nowMs + retryMs
    for (const [id, untilMs] of this.#interrupted)
      if (work.ids.includes(id)) this.#interrupted.set(id, Math.min(untilMs, endMs))
    if (!failure) for (const id of work.ids) this.#interrupted.delete(id)
    const end = failure ? `failed ${work.text}: ${failure}` : `finished ${work.text}`
    this.tell(`${program} ${end}`, work)
    this.busy()
  }

  /** Only the last message of a batch is sure to come again. */
  interrupted({ ids, job }: Work): void {
    const waitMs = Math.max(redeliveryMs, job?.redeliveryMs ?? 0)
    this.#maxAddedMs = Math.max(this.#maxAddedMs, (maxAddedMs * waitMs) / redeliveryMs)
    for (const id of ids.slice(-1)) {
      this.#interrupted.set(id, this.scheduler.nowMs + waitMs)
      if (job) this.missingJobs.add(id)
    }
  }

  tell(text: string, work?: Work, isFault = false): void {
    if (this.story.length >= maxLines && !isFault) return
    const time = (this.scheduler.nowMs / 1_000).toFixed(3).padStart(9)
    this.story.push({ text: `${time} s  ${text}`, ids: work?.ids ?? [], isFault })
  }

  #count(key: string): number {
    return this.#passes.set(key, (this.#passes.get(key) ?? 0) + 1).get(key) as number
  }

  #tick(): void {
    for (const [id, untilMs] of this.#interrupted)
      if (untilMs <= this.scheduler.nowMs) this.#interrupted.delete(id)
    if (this.isRecovering || this.running.size > 0) this.busy()
    if (this.isRecovering || this.phase === 'draining')
      this.addedMs = Math.min(this.#maxAddedMs, this.addedMs + tickMs)
    this.scheduler.after(tickMs, () => this.#tick())
  }
}

const encoder = new TextEncoder()
const hash = (text: string): number => murmur2(encoder.encode(text)) & 0x7fffffff
const short = (text: string): string => hash(text).toString(36).slice(-4)

const maxTextLength = 80

/** The start of a value, for a line of the story. */
export function textOf(value: unknown): string {
  const plain = value instanceof Uint8Array ? Buffer.from(value).toString() : value
  const text = typeof plain === 'string' ? plain : inspect(plain, { breakLength: Infinity })
  const start = text.slice(0, maxTextLength).replaceAll(/\p{Cc}/gu, ' ')
  return text.length > maxTextLength ? `${start}…` : start
}
