// Records the clients' operations in chronological order. Also allocates the numbers that are sent
// as values, and derives the full record from each number.

import type { Assign, HistoryEvent, Invoke, Ok, PartitionOffset } from './event.ts'
import { type Failure, outcomeOf } from './outcome.ts'

export interface RecordedMessage {
  readonly key: string
  readonly value: string
  readonly header: string
  /** In ms since 1970. */
  readonly timestamp: number
}

/** A record that a client has read, with its fields decoded as strings but not yet parsed. */
export interface ReadMessage {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly key: string | undefined
  readonly value: string | undefined
  readonly header: string | undefined
  readonly timestamp: number
}

export const headerName = 'number'
const keyCount = 1_000

interface OpenPoll {
  readonly process: string
  readonly atMs: number
  readonly polled: [partition: string, offset: number, value: number, count: number][]
  readonly altered: PartitionOffset[]
}

export class Recorder {
  readonly #add: (event: HistoryEvent) => void
  readonly #startMs = performance.now()
  /**
   * The base for record timestamps. Brokers reject or delete records that are far from the present.
   */
  readonly #timestamp = Date.now()
  readonly #sentCounts = new Map<string, number>()
  readonly #processCounts = new Map<string, number>()
  #operationCount = 0
  #poll: OpenPoll | undefined

  constructor(add: (event: HistoryEvent) => void) {
    this.#add = add
  }

  /** Creates the recorded process for one client instance. */
  process(name: string): RecordedProcess {
    const count = (this.#processCounts.get(name) ?? 0) + 1
    this.#processCounts.set(name, count)
    return new RecordedProcess(this, `${name}-${count}`)
  }

  /** How many values were allocated for a partition. */
  sentCount(partition: string): number {
    return this.#sentCounts.get(partition) ?? 0
  }

  /** Allocates `count` new values and returns the first. */
  take(partition: string, count: number): number {
    const first = this.sentCount(partition)
    this.#sentCounts.set(partition, first + count)
    return first
  }

  message(value: number): RecordedMessage {
    return {
      key: `${value % keyCount}`,
      value: `${value}`,
      header: `${value}`,
      timestamp: this.#timestamp + (value % 1_000),
    }
  }

  nextOperation(): number {
    this.#operationCount += 1
    return this.#operationCount
  }

  /** Consecutive reads by one process are merged into one event. */
  read(process: string, message: ReadMessage): void {
    const open = this.#poll?.process === process ? this.#poll : this.#openPoll(process)
    const { offset } = message
    const partition = `${message.topic}-${message.partition}`
    const value = Number(message.value)
    const last = open.polled.at(-1)
    const isNext =
      last !== undefined &&
      last[0] === partition &&
      last[1] + last[3] === offset &&
      last[2] + last[3] === value
    if (isNext) last[3] += 1
    else open.polled.push([partition, offset, value, 1])
    const sent = this.message(value)
    const isSame =
      message.key === sent.key &&
      message.header === sent.header &&
      message.timestamp === sent.timestamp
    if (!isSame) open.altered.push([partition, offset])
  }

  write(event: HistoryEvent): void {
    this.flush()
    this.#add(event)
  }

  flush(): void {
    if (this.#poll === undefined) return
    const { altered, ...poll } = this.#poll
    this.#poll = undefined
    this.#add({ event: 'poll', ...poll, ...(altered.length > 0 ? { altered } : {}) })
  }

  nowMs(): number {
    return Math.round(performance.now() - this.#startMs)
  }

  #openPoll(process: string): OpenPoll {
    this.flush()
    this.#poll = { process, atMs: this.nowMs(), polled: [], altered: [] }
    return this.#poll
  }
}

export class RecordedProcess {
  readonly name: string
  readonly recorder: Recorder

  constructor(recorder: Recorder, name: string) {
    this.recorder = recorder
    this.name = name
  }

  /** Records the start and the outcome of `work`. Resolves with its result, or with the failure. */
  async operation<T extends Pick<Ok, 'offsets' | 'told'>>(
    what: Omit<Invoke, 'event' | 'process' | 'op' | 'atMs'>,
    work: () => Promise<T>,
  ): Promise<T | Failure> {
    const { recorder } = this
    const op = recorder.nextOperation()
    recorder.write({ event: 'invoke', ...this.#now(), op, ...what })
    try {
      const result = await work()
      recorder.write({ event: 'ok', ...this.#now(), op, ...result })
      return result
    } catch (error) {
      const failure = outcomeOf(error)
      recorder.write({ ...this.#now(), op, ...failure })
      return failure
    }
  }

  read(message: ReadMessage): void {
    this.recorder.read(this.name, message)
  }

  assign(
    partitions: readonly string[],
    group?: string,
    options: Pick<Assign, 'isLoose' | 'commitsAgain'> = {},
  ): void {
    const event: Assign = { event: 'assign', ...this.#now(), partitions, ...options }
    this.recorder.write(group === undefined ? event : { ...event, group })
  }

  own(group: string, generation: number, partitions: readonly string[]): void {
    this.recorder.write({ event: 'own', ...this.#now(), group, generation, partitions })
  }

  complete(partitions: readonly string[]): void {
    this.recorder.write({ event: 'complete', ...this.#now(), partitions })
  }

  compact(partitions: readonly string[]): void {
    this.recorder.write({ event: 'compact', ...this.#now(), partitions, keyCount })
  }

  copy(from: string, to: string): void {
    this.recorder.write({ event: 'copy', ...this.#now(), from, to })
  }

  end(): void {
    this.recorder.write({ event: 'end', ...this.#now() })
  }

  #now(): { readonly process: string; readonly atMs: number } {
    return { process: this.name, atMs: this.recorder.nowMs() }
  }
}
