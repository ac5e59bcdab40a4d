// Large buffers have owners, who give them back. V8 would answer their allocation with full
// garbage collections. See docs/internals/design/runtime.md#buffers.
//
// 1. Whoever takes a buffer from a pool has one reference to it, and must `release` that.
// 2. Bytes that are passed to a function are borrowed until it returns, or its promise settles.
// 3. To use them longer, `retain` and `release` them, or `keep` them for an unknown time.
// 4. Code that passes their address to the kernel or to a thread must `pin` and `unpin` them.
// 5. After the last release and unpin, all views are detached, and the pool reuses the memory.

import { assert } from './assert.ts'

interface Usage {
  /** Undefined once the buffer has been given back. */
  pool: BufferPool | undefined
  references: number
  /** Counted apart, so that a surplus release cannot free memory that is used by its address. */
  pins: number
}

/** A property, because a WeakMap with short-lived keys slows every garbage collection. */
const usage: unique symbol = Symbol('usage')
type Tracked = ArrayBufferLike & { [usage]?: Usage | undefined }

export interface BufferPoolOptions {
  /** Smaller buffers are left to the garbage collector. */
  readonly minBytes: number
  /** The most memory that waits to be reused. */
  readonly maxSpareBytes: number
  /** Returns new memory, which need not be zeroed. */
  readonly allocate: (byteLength: number) => ArrayBuffer
  /** Calls `run` after a while. Without it, an idle pool keeps its spare memory. */
  readonly later?: (run: () => void) => void
}

/** Bounds the search for a spare buffer. */
const maxSpareCount = 256
/** A buffer has up to a quarter more memory than was asked for, so that it fits other sizes. */
const sizesPerDoubling = 4

export class BufferPool {
  readonly #options: BufferPoolOptions
  /** The oldest first. */
  readonly #spares: ArrayBuffer[] = []
  #spareBytes = 0
  /** How many of the oldest spares have not been needed since the last `#shrink`. */
  #unneededCount = 0
  #isShrinkDue = false
  /** The memory of the buffers that have been neither given back nor kept. */
  usedBytes = 0
  /**
   * The size of all buffers that have ever had an owner. From -0, V8 stores a float at once.
   * Otherwise it would change the field's type at 2 GiB, and compile most of the broker again.
   */
  takenBytes = -0

  constructor(options: BufferPoolOptions) {
    this.#options = options
  }

  /** The memory that is in use or spare, and so is no garbage. */
  get totalBytes(): number {
    return this.usedBytes + this.#spareBytes
  }

  /** Whether a buffer of this size is worth an owner. */
  reuses(byteLength: number): boolean {
    return byteLength >= this.#options.minBytes
  }

  /** The caller owns the result, and must overwrite each byte before it is exposed. */
  take(byteLength: number): Uint8Array<ArrayBuffer> {
    return this.adopt(this.allocate(byteLength))
  }

  /** Like `take`, but without an owner, for bytes that go to another thread or pool. */
  allocate(byteLength: number): Uint8Array<ArrayBuffer> {
    const { allocate } = this.#options
    if (!this.reuses(byteLength)) return new Uint8Array(allocate(byteLength))
    const step = 2 ** (31 - Math.clz32(byteLength)) / sizesPerDoubling
    const size = Math.ceil(byteLength / step) * step
    return new Uint8Array(this.#takeSpare(byteLength, size) ?? allocate(size), 0, byteLength)
  }

  /** Makes the caller the owner of `bytes`. No other view of their memory may be in use. */
  adopt<T extends Uint8Array>(bytes: T): T {
    if (!this.reuses(bytes.length)) return bytes
    const buffer: Tracked = bytes.buffer
    assert(buffer[usage] === undefined, 'a buffer must not be adopted twice')
    buffer[usage] = { pool: this, references: 1, pins: 0 }
    this.usedBytes += buffer.byteLength
    this.takenBytes += buffer.byteLength
    return bytes
  }

  /** Frees all memory that waits to be reused. */
  freeSpares(): void {
    while (this.#spares.length > 0) this.#freeOldest()
  }

  /** Only for `release` and `unpin`. */
  giveBack(used: ArrayBuffer): void {
    this.usedBytes -= used.byteLength
    const spare = detach(used, used.byteLength)
    if (spare !== undefined) this.addSpare(spare)
  }

  /** `buffer` must have no views. */
  addSpare(buffer: ArrayBuffer): void {
    this.#spares.push(buffer)
    this.#spareBytes += buffer.byteLength
    while (this.#spareBytes > this.#options.maxSpareBytes || this.#spares.length > maxSpareCount) {
      this.#freeOldest()
    }
    this.#shrinkLater()
  }

  /** The newest that fits, which is the likeliest to be in the processor's cache. */
  #takeSpare(minBytes: number, maxBytes: number): ArrayBuffer | undefined {
    const spares = this.#spares
    for (let i = spares.length - 1; i >= 0; i--) {
      const { byteLength } = spares[i] as ArrayBuffer
      if (byteLength < minBytes || byteLength > maxBytes) continue
      this.#spareBytes -= byteLength
      if (i < this.#unneededCount) this.#unneededCount -= 1
      return spares.splice(i, 1)[0]
    }
    return undefined
  }

  #freeOldest(): void {
    const oldest = this.#spares.shift() as ArrayBuffer
    this.#spareBytes -= oldest.byteLength
    this.#unneededCount = Math.max(0, this.#unneededCount - 1)
    freeBuffer(oldest)
  }

  #shrinkLater(): void {
    if (this.#isShrinkDue || this.#spares.length === 0) return
    this.#isShrinkDue = true
    this.#options.later?.(this.#shrink)
  }

  readonly #shrink = (): void => {
    while (this.#unneededCount > 0) this.#freeOldest()
    this.#unneededCount = this.#spares.length
    this.#isShrinkDue = false
    this.#shrinkLater()
  }
}

/**
 * This and the following functions accept any view of a buffer, and do nothing if it is not from a
 * pool. A buffer that is never released is left to the garbage collector.
 */
export function retain(bytes: Uint8Array): void {
  const used = usageOf(bytes)
  if (used !== undefined) used.references += 1
}

export function release(bytes: Uint8Array): void {
  const used = usageOf(bytes)
  if (used === undefined) return
  assert(used.references > 0, 'a buffer was released more often than it was retained')
  used.references -= 1
  giveBackIfUnused(bytes, used)
}

/** Takes the whole buffer out of its pool for good, and leaves it to the garbage collector. */
export function keep(bytes: Uint8Array): void {
  const pool = usageOf(bytes)?.pool
  if (pool === undefined) return
  pool.usedBytes -= bytes.buffer.byteLength
  const buffer: Tracked = bytes.buffer
  buffer[usage] = undefined
}

/** Returns false if the bytes are not from a pool, and so need no `unpin`. */
export function pin(bytes: Uint8Array): boolean {
  const used = usageOf(bytes)
  if (used !== undefined) used.pins += 1
  return used !== undefined
}

export function unpin(bytes: Uint8Array): void {
  const used = usageOf(bytes)
  if (used === undefined) return
  assert(used.pins > 0, 'a buffer was unpinned more often than it was pinned')
  used.pins -= 1
  giveBackIfUnused(bytes, used)
}

/** Has the references of one piece of work, such as the records of a response. */
export class BufferOwner implements Disposable {
  #held: Uint8Array[] | undefined

  retain(bytes: Uint8Array): void {
    if (usageOf(bytes) === undefined) return
    retain(bytes)
    this.#held ??= []
    this.#held.push(bytes)
  }

  /** Releases all references. The owner can be used again. */
  [Symbol.dispose](): void {
    const held = this.#held
    this.#held = undefined
    if (held !== undefined) for (const bytes of held) release(bytes)
  }
}

/** Lets borrowed bytes live as long as `owner`, or as long as they are reachable without one. */
export function giveTo(owner: BufferOwner | undefined, bytes: Uint8Array): void {
  if (owner === undefined) keep(bytes)
  else owner.retain(bytes)
}

/** For code that would otherwise take a released buffer for an empty one. */
export function assertNotReleased(bytes: Uint8Array): void {
  usageOf(bytes)
}

function usageOf({ buffer }: { readonly buffer: Tracked }): Usage | undefined {
  const used = buffer[usage]
  assert(used === undefined || used.pool !== undefined, 'a buffer was used after its release')
  return used
}

function giveBackIfUnused(bytes: Uint8Array, used: Usage): void {
  if (used.references > 0 || used.pins > 0) return
  const { pool } = used
  used.pool = undefined
  pool?.giveBack(bytes.buffer as ArrayBuffer)
}

/** Frees the memory at once, and empties its views. */
export function freeBuffer(buffer: ArrayBuffer): void {
  detach(buffer, 0)
}

/** Empties the views. Returns the same memory under a new object, unless `keptBytes` is 0. */
function detach(buffer: ArrayBuffer, keptBytes: number): ArrayBuffer | undefined {
  try {
    return buffer.transfer(keptBytes)
  } catch (error) {
    // The runtime may forbid it for a buffer of its own, such as a chunk of a TLS socket.
    if ((error as Error).name !== 'TypeError') throw error
    return undefined
  }
}
