// Worker threads that are not terminated in the middle of native work. lmdb-js needs this: a thread
// that is terminated inside a write transaction deadlocks while it exits, and one that is
// terminated while it opens a file aborts the process.

import { errorMonitor } from 'node:events'
import { closeSync } from 'node:fs'
import {
  getEnvironmentData,
  isMainThread,
  parentPort,
  setEnvironmentData,
  type Transferable,
  threadId,
  Worker,
  type WorkerOptions,
} from 'node:worker_threads'
import { isBun } from './is-bun.ts'
import { preloadHint } from './launch-options.ts'
import { noteOmittedPreloads } from './omitted-preloads.ts'
import { isOwnMessage, ownMessage } from './own-messages.ts'
import { setTimeout } from './real-time.ts'

/**
 * Shared by a thread, the threads that it starts, and its parent. It holds a flag, `closed`, and
 * the number of those threads that are `inside` an uninterrupted section. `guardedId` is the
 * thread's id if `canDelayTermination` holds there. The descriptors of `closedWithThread` follow,
 * each plus one.
 */
type Gate = Int32Array
const [closed, inside, guardedId, firstDescriptor] = [0, 1, 2, 3]

/** A broker's thread holds one lock for its directory. */
const maxDescriptors = 14

const dataKey = 'klamm.gates'
/** The gates of this thread and of its ancestors, whose termination also ends this thread. */
const ownGates = (getEnvironmentData(dataKey) ?? []) as Gate[]
const childGates = new Set<Gate>()

/**
 * How long termination waits for a section, in ms. A section that takes longer is blocked in a
 * flush, after which its transaction has ended.
 */
const waitLimitMs = 1_000

const section: Disposable = { [Symbol.dispose]: leave }

/**
 * False in a plain `Worker`, such as an application's own, and in all threads below it. Its
 * `terminate()` ends them wherever they are, even inside an `uninterrupted` section.
 */
export function canDelayTermination(): boolean {
  return isMainThread || ownGates.some(gate => Atomics.load(gate, guardedId) === threadId)
}

/**
 * Delays the termination of this thread until the result is disposed of. Never returns if the
 * thread is about to be terminated. Sections must not be nested.
 */
export function uninterrupted(): Disposable {
  for (const gate of ownGates) Atomics.add(gate, inside, 1)
  const closing = ownGates.find(gate => Atomics.load(gate, closed) === 1)
  if (closing === undefined) return section
  leave()
  for (;;) Atomics.wait(closing, closed, 1)
}

function leave(): void {
  for (const gate of ownGates) Atomics.sub(gate, inside, 1)
}

/**
 * Has `descriptor` closed if this thread ends before the result is disposed of. Node does that for
 * every file. Bun does not, so a thread that has crashed would keep its locks.
 */
export function closedWithThread(descriptor: number): Disposable | undefined {
  const gate = isBun ? ownGates.at(-1) : undefined
  if (gate === undefined) return undefined
  const slot = gate.indexOf(0, firstDescriptor)
  // Throws if no slot is free.
  Atomics.store(gate, slot, descriptor + 1)
  return { [Symbol.dispose]: () => void Atomics.store(gate, slot, 0) }
}

/** For the thread of a `SafeWorker`, in place of `parentPort`. */
export function postToParent(message: unknown, transfer: Transferable[] = []): void {
  parentPort?.postMessage(ownMessage(message), transfer)
}

export function onParentMessage<T>(listener: (message: T) => void): void {
  parentPort?.on('message', (message: unknown) => {
    if (isOwnMessage<T>(message)) listener(message.klamm)
  })
}

/**
 * A worker whose `uninterrupted` sections delay `terminate()` and the exit of its parent. It emits
 * what its thread gives to `postToParent` as the event `reply`.
 */
export class SafeWorker extends Worker {
  readonly #gate: Gate

  constructor(entry: URL, options: WorkerOptions) {
    const gate = new Int32Array(new SharedArrayBuffer(4 * (firstDescriptor + maxDescriptors)))
    noteOmittedPreloads()
    setEnvironmentData(dataKey, [...ownGates, gate])
    try {
      // A later Bun must not close the descriptors of `closedWithThread` a second time.
      super(entry, isBun ? { ...options, trackUnmanagedFds: false } : options)
    } finally {
      setEnvironmentData(dataKey, ownGates)
    }
    this.#gate = gate
    if (canDelayTermination()) Atomics.store(gate, guardedId, this.threadId)
    if (childGates.size === 0) process.on('exit', closeChildGates)
    childGates.add(gate)
    this.on('message', (message: unknown) => {
      if (isOwnMessage(message)) this.emit('reply', message.klamm)
    })
    const explain = (error: unknown): void => {
      if (error instanceof Error) error.message += preloadHint()
    }
    this.on(errorMonitor, explain).once('reply', () => this.off(errorMonitor, explain))
    this.once('exit', () => {
      for (const slot of gate.subarray(firstDescriptor)) if (slot > 0) closeSync(slot - 1)
      childGates.delete(gate)
      if (childGates.size === 0) process.off('exit', closeChildGates)
    })
  }

  /** Reaches the listeners of `onParentMessage`. */
  send(message: unknown, transfer?: ArrayBuffer[]): void {
    this.postMessage(ownMessage(message), transfer)
  }

  override async terminate(): Promise<number> {
    Atomics.store(this.#gate, closed, 1)
    for (let ms = 0; ms < waitLimitMs && Atomics.load(this.#gate, inside) > 0; ms++) {
      await new Promise<void>(resolve => setTimeout(resolve, 1))
    }
    return super.terminate()
  }
}

function closeChildGates(): void {
  for (const gate of childGates) Atomics.store(gate, closed, 1)
  let ms = 0
  for (const gate of childGates) {
    while (ms++ < waitLimitMs && Atomics.load(gate, inside) > 0) Atomics.wait(gate, closed, 1, 1)
  }
}
