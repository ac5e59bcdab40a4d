// Sends a queue's commands in order, through one session. Busy workers get a second one for half of
// their results, so that they run one half of their jobs while the leader commits the other.

import type { Clock } from '@klamm/base/env'
import type { BullmqCommand, BullmqDenial, BullmqResult } from '@klamm/protocol/bullmq'
import type { Leaders } from '../queue/store/leaders.ts'
import { Operations } from '../queue/store/operations.ts'

/** Fewer results than this are not worth a request of their own. */
const minShare = 20
const endings: ReadonlySet<string> = new Set([
  'finish',
  'delay',
  'retry',
  'release',
  'waitForChildren',
])

interface Lane {
  readonly operations: Operations
  /** The commands that are not answered yet. */
  count: number
  last: Promise<unknown> | undefined
}

export class Lanes {
  readonly #clock: Clock
  readonly #main: Lane
  readonly #side: Lane
  #current: Lane
  /** An estimate of the jobs that this process runs. */
  #running = 0
  /** The unanswered commands that a result must not overtake, such as the job's last log line. */
  #earlier = 0
  /** The adds that have been answered. */
  #addCount = 0

  constructor(leaders: Leaders) {
    this.#clock = leaders.core.env.clock
    this.#main = { operations: new Operations(leaders), count: 0, last: undefined }
    this.#side = { operations: new Operations(leaders), count: 0, last: undefined }
    this.#current = this.#main
  }

  /** An add has `onFull`, which is called if it has to wait for space. */
  run(command: BullmqCommand, onFull?: () => void): Promise<BullmqResult | BullmqDenial> {
    const isEnding = endings.has(command.do)
    const isFree = isEnding || command.do === 'claim' || command.do === 'add'
    const lane = command.do === 'finish' && this.#earlier === 0 ? this.#laneForResult() : this.#main
    const addCount = this.#addCount
    const result = new Promise<BullmqResult>((resolve, reject) => {
      // A full buffer refuses only what would fill it further, so that running jobs can end.
      if (command.do === 'add' || command.do === 'flow' || command.do === 'log') {
        lane.operations.requireRoom()
      }
      const settle = (_: number, result: unknown, error: unknown): void => {
        lane.count -= 1
        if (!isFree) this.#earlier -= 1
        if (isEnding && this.#running > 0) this.#running -= 1
        const answer = result as BullmqResult
        const hasJob = error === undefined && answer.claimed?.job !== undefined
        if (hasJob) this.#running += 1
        if (command.do === 'add' || command.do === 'flow') this.#addCount += 1
        if (error !== undefined) reject(error)
        // One response can answer an add and start its job. The code after the add must run first.
        // This timer precedes that of the next request, which thus has the worker's next claim.
        else if (hasJob && this.#addCount !== addCount)
          this.#clock.setTimer(0, () => resolve(answer))
        else resolve(answer)
      }
      lane.count += 1
      if (!isFree) this.#earlier += 1
      lane.operations.enqueue(0, { op: 'bullmq', command }, { settle, onFull }, 0)
    })
    if (onFull === undefined) lane.last = result
    return result
  }

  /** Resolves when the commands so far, apart from adds, have been answered. */
  idle(): Promise<unknown> {
    return Promise.allSettled([this.#main.last, this.#side.last])
  }

  async close(timeoutMs: number): Promise<void> {
    const lanes = [this.#main, this.#side]
    await Promise.all(lanes.map(({ operations }) => operations.close(timeoutMs, undefined)))
  }

  #laneForResult(): Lane {
    if (this.#running < 2 * minShare) return this.#main
    const other = this.#current === this.#main ? this.#side : this.#main
    const { count } = this.#current
    if (2 * count >= this.#running && other.count < count) this.#current = other
    return this.#current
  }
}
