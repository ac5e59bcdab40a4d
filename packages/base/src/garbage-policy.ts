// Decides when a thread collects its garbage and returns free memory to the operating system.

const mebibyte = 1024 * 1024

export interface GarbageLimits {
  /** How much the heap and buffers may grow between two full collections. */
  readonly garbageBytes: number
  /** The most that the heap and buffers should use together, dead or alive. */
  readonly ceilingBytes: number
}

/**
 * - `start`: starting a full garbage collection that runs in the background.
 * - `collect`: a full garbage collection in one pause.
 * - `trim`: making the allocator release its free memory.
 */
export type GarbageAction = 'start' | 'collect' | 'trim'

export interface MemorySample {
  readonly nowMs: number
  /** For how long the event loop has been busy since the thread started. */
  readonly activeMs: number
  /** Without the young generation, whose garbage needs no full collection. */
  readonly heapBytes: number
  /** Without those of the pool. */
  readonly bufferBytes: number
  /** How much has been taken from the pool since the thread started. */
  readonly pooledBytes: number
  /** The resident memory of the process. A function, because reading it costs system calls. */
  readonly residentBytes: () => number
}

/**
 * A collection costs about 1 ms per MiB of heap. A larger heap is therefore left to V8, unless
 * memory is above the ceiling.
 */
const maxCollectedHeapBytes = 128 * mebibyte

/** A background collection starts at this part of the limit, so that it can end below the limit. */
const startFraction = 0.5

/** A background collection that has not ended after this long was never started. */
const maxBackgroundMs = 3_000

/** Collections in one pause take at most this fraction of the time. */
const maxCollectingFraction = 0.2

/**
 * A load has ended once the event loop is busy for less than `fraction` of `ms`, or buffers grow by
 * less than `bytes` in that time. A service is never idle, and its small requests need few buffers.
 */
const quiet = { ms: 5_000, fraction: 0.1, bytes: 16 * mebibyte } as const

/** Less growth of resident memory than this is not worth a collection. */
const minReleaseBytes = 32 * mebibyte

/** Under steady small requests, which a trim delays, memory is returned at most this often. */
const steadyReleaseMs = 60_000

const checkMs = { busy: 100, quiet: 1_000 } as const

export class GarbagePolicy {
  readonly #limits: GarbageLimits
  #last: MemorySample | undefined
  #isBusy = false
  /** The least memory in use since the last requested collection, as an estimate of live memory. */
  #floorBytes = Number.POSITIVE_INFINITY
  #heapFloorBytes = Number.POSITIVE_INFINITY
  #mayCollectMs = 0
  /** When the background collection in progress is given up. */
  #backgroundEndMs = 0
  #hasCollectionEnded = false
  #windowStart: MemorySample | undefined
  /** The sum of the increases of buffers since `#windowStart`. */
  #allocatedBytes = 0
  /** Whether the memory that the start left behind has yet to be returned. */
  #isStarting = true
  /** Whether there has been a load since memory was last returned. */
  #hadLoad = false
  /** The same for a load that has allocated many buffers. */
  #hadBurst = false
  #returnedMs = Number.NEGATIVE_INFINITY
  /** The least resident memory since memory was last returned. */
  #residentFloorBytes = Number.POSITIVE_INFINITY
  /** Whether to trim the allocator when the background collection has ended. */
  #mustTrim = false

  constructor(limits: GarbageLimits) {
    this.#limits = limits
  }

  /** The delay until the next call of `decide`. */
  get nextCheckMs(): number {
    return this.#isBusy ? checkMs.busy : checkMs.quiet
  }

  /** After `collect` the caller must call `collected`, and after `start`, `collectionEnded`. */
  decide(sample: MemorySample): GarbageAction | undefined {
    const { garbageBytes, ceilingBytes } = this.#limits
    const usedBytes = sample.heapBytes + sample.bufferBytes
    this.#isBusy = isBusyBetween(this.#last ?? sample, sample)
    this.#allocatedBytes += Math.max(0, sample.bufferBytes - (this.#last ?? sample).bufferBytes)
    this.#last = sample
    if (this.#hasCollectionEnded) this.#setFloor(sample)
    this.#floorBytes = Math.min(this.#floorBytes, usedBytes)
    this.#heapFloorBytes = Math.min(this.#heapFloorBytes, sample.heapBytes)
    const isHeapSmall = this.#heapFloorBytes <= maxCollectedHeapBytes
    const grownBytes = isHeapSmall || usedBytes > ceilingBytes ? usedBytes - this.#floorBytes : 0
    if (grownBytes > garbageBytes && sample.nowMs >= this.#mayCollectMs) return 'collect'
    if (sample.nowMs < this.#backgroundEndMs) return undefined
    if (this.#mustTrim) {
      this.#mustTrim = false
      return 'trim'
    }
    const needsCollection = this.#isStarting || this.#hadBurst || !this.#isBusy
    // Under steady small requests V8 collects often enough by itself.
    if (this.#hasLoadEnded(sample)) {
      if (!needsCollection) return 'trim'
      this.#mustTrim = true
    }
    const isDue = this.#mustTrim || grownBytes > startFraction * garbageBytes
    if (!isHeapSmall || !isDue) return undefined
    this.#backgroundEndMs = sample.nowMs + maxBackgroundMs
    return 'start'
  }

  collected(sample: MemorySample, durationMs: number): void {
    this.#setFloor(sample)
    this.#mayCollectMs = sample.nowMs + durationMs / maxCollectingFraction - durationMs
  }

  /** Buffers are freed a little later, so the next sample shows what is alive. */
  collectionEnded(): void {
    this.#hasCollectionEnded = true
  }

  #setFloor(sample: MemorySample): void {
    this.#floorBytes = sample.heapBytes + sample.bufferBytes
    this.#heapFloorBytes = sample.heapBytes
    this.#backgroundEndMs = 0
    this.#hasCollectionEnded = false
  }

  /** Whether the thread has become quiet and holds memory that is worth returning. */
  #hasLoadEnded(sample: MemorySample): boolean {
    const start = this.#windowStart
    if (this.#residentFloorBytes === Number.POSITIVE_INFINITY) {
      this.#residentFloorBytes = sample.residentBytes()
    }
    if (start !== undefined && sample.nowMs - start.nowMs < quiet.ms) return false
    const pooledBytes = sample.pooledBytes - (start ?? sample).pooledBytes
    const allocatedBytes = this.#allocatedBytes + pooledBytes
    this.#windowStart = sample
    this.#allocatedBytes = 0
    if (start === undefined) return false
    const residentBytes = sample.residentBytes()
    this.#residentFloorBytes = Math.min(this.#residentFloorBytes, residentBytes)
    if (isBusyBetween(start, sample)) {
      this.#hadLoad = true
      const isBurst = allocatedBytes >= quiet.bytes
      this.#hadBurst ||= isBurst
      const isTooSoon = !this.#hadBurst && sample.nowMs - this.#returnedMs < steadyReleaseMs
      if (isBurst || isTooSoon) return false
    }
    // A steady light load also grows memory again and again, and must not be trimmed each time.
    const worthBytes = this.#hadLoad ? minReleaseBytes : minReleaseBytes + this.#limits.garbageBytes
    if (!this.#isStarting && residentBytes - this.#residentFloorBytes < worthBytes) return false
    this.#isStarting = false
    this.#hadLoad = false
    this.#hadBurst = false
    this.#returnedMs = sample.nowMs
    this.#residentFloorBytes = Number.POSITIVE_INFINITY
    return true
  }
}

function isBusyBetween(from: MemorySample, to: MemorySample): boolean {
  return to.activeMs - from.activeMs > (to.nowMs - from.nowMs) * quiet.fraction
}
