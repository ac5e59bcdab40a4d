// The interface of a client under test. One file per client implements it, with that client's best
// settings.

import type { BenchRecord, Codec } from './load.ts'

/** A read after a seek may have to wait this long for the idle fetch before it. */
export const fetchWaitMs = 5

export interface Contestant {
  /** A connected producer. */
  sender(codec: Codec): Promise<Sender>
  /** The only consumer of a new group. It joins during its first read at the latest. */
  reader(topic: string, groupId: string): Promise<Reader>
}

export interface Sender {
  /** Resolves when all in-sync replicas have the records. */
  send(topic: string, records: readonly BenchRecord[]): Promise<unknown>
  close(): Promise<void>
}

export interface Reader {
  /** Reads this many records from the beginning; resolves with the total bytes of their values. */
  read(count: number): Promise<number>
  close(): Promise<void>
}

/** Counts records down, and resolves at zero. */
export class Countdown {
  #left = 0
  #bytes = 0
  #done = Promise.withResolvers<number>()

  start(count: number): Promise<number> {
    this.#left = count
    this.#bytes = 0
    this.#done = Promise.withResolvers()
    return this.#done.promise
  }

  count(value: Uint8Array | null): void {
    this.#bytes += value?.length ?? 0
    this.#left -= 1
    if (this.#left === 0) this.#done.resolve(this.#bytes)
  }
}
