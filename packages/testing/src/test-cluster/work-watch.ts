// Waits until the inline brokers and their workers have done all that they can do at the present
// time. Every wait is bounded, because a handler may be waiting for the test itself.

import { waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { ReplicaWork } from '@klamm/broker'

interface Messages {
  readonly turnCount: number
  wallMs(): number
}

type Brokers = Iterable<{
  replicaWork(): readonly ReplicaWork[]
  stableOffset(topicId: string, partition: number): number
}>

interface Snapshot {
  /** Each thing that is under way, with its topic. */
  readonly underWay: ReadonlyMap<string, string>
  /** Infinity if no job is due later. */
  readonly dueMs: number
  /** The topic of that job. */
  readonly dueIn: string | undefined
}

/** Far more than a request takes. It ends the wait while clients send without a pause. */
const maxTurns = 200
/** Jobs that keep adding jobs get this many times `waitMs`. */
const maxWaits = 10
/** They take about a minute. */
const maxStops = 10_000
const maxShown = 3

export class WorkWatch {
  readonly #messages: Messages
  readonly #brokers: Brokers
  /** What was awaited in vain. It delays the clock only once. */
  #stuck = new Set<string>()

  constructor(messages: Messages, brokers: Brokers) {
    this.#messages = messages
    this.#brokers = brokers
  }

  /** Resolves when no in-process request or response is on its way. */
  async delivered(): Promise<void> {
    for (let turn = 0, count = -1; turn < maxTurns && count !== this.#messages.turnCount; turn++) {
      count = this.#messages.turnCount
      await nodeClock.sleep(0)
    }
  }

  /** Waits for the workers that are starting, such as those that load a module in a thread. */
  async started(workers: Promise<unknown>, waitMs: number): Promise<void> {
    await waitAtMost(workers, nodeClock, waitMs, () => {
      if (waitMs > 0) warnOfWait(waitMs, ['a worker is still starting'])
    })
  }

  /** For one `advance`. `next` waits for the work, and resolves with the next due time. */
  stops(waitMs: number): { next(): Promise<number> } {
    const endless = new Set<string>()
    let count = 0
    const next = async (): Promise<number> => {
      const { dueMs, dueIn } = await this.#settled(waitMs, endless)
      if (++count === maxStops && dueIn !== undefined) {
        const advice =
          'Stop a frequent scheduler with pauseJobScheduler, or advance in smaller steps'
        warn(`skips the rest after ${maxStops} stops, the last for ${dueIn}. ${advice}`)
      }
      return count < maxStops ? dueMs : Number.POSITIVE_INFINITY
    }
    return { next }
  }

  /** `endless` has the topics whose work has never paused. They are not awaited again. */
  async #settled(waitMs: number, endless: Set<string>): Promise<Snapshot> {
    const startMs = nodeClock.monotonicMs()
    let [before, progressMs] = ['', startMs]
    for (; ; await nodeClock.sleep(1)) {
      await this.delivered()
      const snapshot = this.#snapshot()
      const { underWay } = snapshot
      this.#stuck = new Set([...this.#stuck].filter(each => underWay.has(each)))
      const open = [...underWay].filter(([what, at]) => !this.#stuck.has(what) && !endless.has(at))
      if (open.length === 0 || waitMs === 0) return snapshot
      const phrases = open.map(([what]) => what)
      const nowMs = nodeClock.monotonicMs()
      if (phrases.join() !== before) [before, progressMs] = [phrases.join(), nowMs]
      if (nowMs - progressMs >= waitMs) for (const what of phrases) this.#stuck.add(what)
      else if (nowMs - startMs >= maxWaits * waitMs) for (const [, at] of open) endless.add(at)
      else continue
      warnOfWait(nowMs - startMs, phrases)
      return snapshot
    }
  }

  #unreadEvents({ work }: ReplicaWork): string[] {
    const { topicId = '', offsets = [] } = work?.awaited ?? {}
    const isBehind = (offset: number, partition: number): boolean =>
      [...this.#brokers].some(broker => broker.stableOffset(topicId, partition) > offset)
    return offsets.some(isBehind) ? [`the events from the offsets ${offsets} on are not jobs`] : []
  }

  #snapshot(): Snapshot {
    const nowMs = this.#messages.wallMs()
    const replicas = [...this.#brokers].flatMap(broker => broker.replicaWork())
    const nameOf = ({ topic, partition }: ReplicaWork): string => `${topic}-${partition}`
    const led = new Set(replicas.filter(({ work }) => work !== undefined).map(nameOf))
    const underWay = new Map<string, string>()
    let nextMs = Number.POSITIVE_INFINITY
    let dueIn: string | undefined
    for (const replica of replicas) {
      const note = (what: string) => underWay.set(`in ${nameOf(replica)}, ${what}`, replica.topic)
      const { underWay: phrases = [], dueMs = nextMs } = replica.work ?? {}
      for (const what of [...phrases, ...this.#unreadEvents(replica)]) note(what)
      if (!led.has(nameOf(replica))) note('no leader is ready')
      if (dueMs <= nowMs) note(`the broker has not handled what was due at ${dueMs}`)
      else if (dueMs < nextMs) [nextMs, dueIn] = [dueMs, replica.topic]
    }
    return { underWay, dueMs: nextMs, dueIn }
  }
}

function warnOfWait(waitedMs: number, phrases: readonly string[]): void {
  const more = phrases.length > maxShown ? [`${phrases.length - maxShown} more`] : []
  const what = [...phrases.slice(0, maxShown), ...more].join('; ')
  const advice = 'Pass { waitMs } to wait longer, or { waitMs: 0 } not to wait'
  warn(`moves on after ${Math.round(waitedMs)} ms: ${what}. ${advice}`)
}

function warn(what: string): void {
  process.emitWarning(`clock.advance ${what}`, { code: 'KLAMM_CLOCK_MOVED_ON' })
}
