// A bucket of an object store in virtual time. Every process reaches it through a view of its own.
// A request travels, takes effect, and its response travels back, so it also takes effect if its
// process crashes or gives up meanwhile.

import { compareBytes, type Random } from '@klamm/base'
import { type Clock, type ObjectRange, type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import type { Scheduler } from './scheduler.ts'

/** The rates are probabilities per call, after the retries of a real store. */
export interface ObjectFaults {
  /** A request and its response each take up to this long. */
  readonly delayMs: number
  /** The call fails without an effect. */
  readonly failureRate: number
  /** The call takes effect, and fails after `timeoutMs`. */
  readonly lostResponseRate: number
  /** A put or delete fails after `timeoutMs`, and takes effect up to `lateMs` after that. */
  readonly lateRate: number
  /** A read returns one wrong bit. The stored object stays intact. */
  readonly corruptReadRate: number
  /** Every call fails after `timeoutMs`, without an effect. */
  readonly isDown: boolean
  readonly timeoutMs: number
  readonly lateMs: number
}

const noObjectFaults: ObjectFaults = {
  delayMs: 10,
  failureRate: 0,
  lostResponseRate: 0,
  lateRate: 0,
  corruptReadRate: 0,
  isDown: false,
  timeoutMs: 2_000,
  lateMs: 10_000,
}

export interface ObjectChange {
  readonly key: string
  /** Undefined after a delete. */
  readonly bytes: Uint8Array | undefined
  /** Undefined if the key is new. */
  readonly previous: Uint8Array | undefined
  /** The name of the view. */
  readonly by: string
}

type Call = keyof SimObjectStore['counts']

interface Caller {
  readonly name: string
  readonly clock: Clock
}

export class SimObjectStore {
  /** The stored objects. A test may change them, to damage a backup. */
  readonly objects = new Map<string, Uint8Array>()
  /** The calls that were made, whatever became of them. Each page of a list counts. */
  readonly counts = { put: 0, get: 0, list: 0, delete: 0 }
  /** The keys whose objects were replaced by different bytes. */
  readonly overwritten = new Set<string>()
  /** The names of the views for which the store is down. */
  readonly unreachableFrom = new Set<string>()
  /** The most names in a page of a list. */
  pageSize = 1_000
  /** Called right after a put or a delete has changed `objects`. */
  onChange: ((change: ObjectChange) => void) | undefined
  readonly #scheduler: Scheduler
  readonly #random: Random
  #faults = noObjectFaults

  constructor(scheduler: Scheduler, random: Random) {
    this.#scheduler = scheduler
    this.#random = random
  }

  /** Replaces all faults, for the calls that begin from now on. Without an argument it heals. */
  setFaults(faults: Partial<ObjectFaults> = {}): void {
    this.#faults = { ...noObjectFaults, ...faults }
  }

  /** Responses arrive through `clock`: late in a frozen process, and never in a crashed one. */
  view(clock: Clock, name = ''): ObjectStore {
    const caller = { name, clock }
    const put = (key: string, bytes: Uint8Array, keeps: boolean, signal: AbortSignal) => {
      const copy = new Uint8Array(bytes)
      return this.#call(caller, 'put', signal, () => {
        if (!keeps || !this.objects.has(key)) this.#change(key, copy, name)
      })
    }
    return {
      location: 'sim://bucket',
      put: (key, bytes, signal) => put(key, bytes, false, signal),
      putIfAbsent: (key, bytes, signal) => put(key, bytes, true, signal),
      get: (key, range, signal) => this.#call(caller, 'get', signal, () => this.#read(key, range)),
      list: (folder, signal) => this.#list(caller, folder, signal),
      delete: (key, signal) =>
        this.#call(caller, 'delete', signal, () => this.#change(key, undefined, name)),
    }
  }

  /** A store without faults that has the objects of this instant, for example to restore from. */
  copy(scheduler: Scheduler, random: Random): SimObjectStore {
    const copy = new SimObjectStore(scheduler, random)
    for (const [key, bytes] of this.objects) copy.objects.set(key, bytes)
    return copy
  }

  #change(key: string, bytes: Uint8Array | undefined, by: string): void {
    const previous = this.objects.get(key)
    if (bytes !== undefined) {
      if (previous !== undefined && compareBytes(previous, bytes) !== 0) this.overwritten.add(key)
      this.objects.set(key, bytes)
    } else if (!this.objects.delete(key)) return
    this.onChange?.({ key, bytes, previous, by })
  }

  #read(key: string, range: ObjectRange | undefined): Uint8Array {
    const object = this.objects.get(key)
    const what = `the object ${key} in sim://bucket`
    if (object === undefined) throw new ObjectStoreError('missing', `${what} is missing`)
    const { position, length } = range ?? { position: 0, length: object.length }
    if (position + length > object.length) {
      throw new ObjectStoreError('corrupt', `${what} is too short`)
    }
    const bytes = new Uint8Array(object.subarray(position, position + length))
    if (length > 0 && this.#random.chance(this.#faults.corruptReadRate)) {
      const index = this.#random.below(length)
      bytes[index] = (bytes[index] as number) ^ (1 << this.#random.below(8))
    }
    return bytes
  }

  async *#list(caller: Caller, folder: string, signal: AbortSignal): AsyncGenerator<string[]> {
    // The order is arbitrary but fixed, and a page continues after the last name, as in S3.
    const salt = this.#random.u32()
    for (let after = ''; ;) {
      const rest = await this.#call(caller, 'list', signal, () =>
        [...this.#namesIn(folder)]
          .map(name => `${rankOf(name, salt)}${name}`)
          .filter(ranked => ranked > after)
          .sort(),
      )
      const page = rest.slice(0, this.pageSize)
      if (page.length > 0) yield page.map(ranked => ranked.slice(rankLength))
      if (page.length === rest.length) return
      after = page.at(-1) as string
    }
  }

  #namesIn(folder: string): Set<string> {
    const names = new Set<string>()
    for (const key of this.objects.keys()) {
      if (!key.startsWith(folder)) continue
      const slash = key.indexOf('/', folder.length)
      names.add(key.slice(folder.length, slash < 0 ? undefined : slash + 1))
    }
    return names
  }

  async #call<T>(caller: Caller, call: Call, signal: AbortSignal, effect: () => T): Promise<T> {
    signal.throwIfAborted()
    this.counts[call] += 1
    const { effectMs, responseMs, isAnswered } = this.#fate(caller, call)
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined
    if (effectMs !== undefined) {
      this.#scheduler.after(effectMs, () => {
        try {
          outcome = { value: effect() }
        } catch (error) {
          // Anything else is the failure of a checker in `onChange`.
          if (!(error instanceof ObjectStoreError)) throw error
          outcome = { error }
        }
      })
    }
    await caller.clock.sleep(responseMs, signal)
    if (!isAnswered || outcome === undefined) {
      throw new ObjectStoreError('unavailable', `a ${call} in sim://bucket failed`)
    }
    if ('error' in outcome) throw outcome.error
    return outcome.value
  }

  #fate(caller: Caller, call: Call): { effectMs?: number; responseMs: number; isAnswered?: true } {
    const [faults, random] = [this.#faults, this.#random]
    const { timeoutMs } = faults
    if (faults.isDown || this.unreachableFrom.has(caller.name)) return { responseMs: timeoutMs }
    const effectMs = random.float() * faults.delayMs
    const responseMs = effectMs + random.float() * faults.delayMs
    if (random.chance(faults.failureRate)) return { responseMs }
    if (random.chance(faults.lostResponseRate)) return { effectMs, responseMs: timeoutMs }
    if ((call === 'put' || call === 'delete') && random.chance(faults.lateRate)) {
      return { effectMs: timeoutMs + random.float() * faults.lateMs, responseMs: timeoutMs }
    }
    return { effectMs, responseMs, isAnswered: true }
  }
}

const rankLength = 8

function rankOf(name: string, salt: number): string {
  let hash = salt
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x9e3779b1)
  return (hash >>> 0).toString(16).padStart(rankLength, '0')
}
