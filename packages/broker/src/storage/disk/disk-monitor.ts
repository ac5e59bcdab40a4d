// Monitors the disk's free space and write backlog. Only this monitor decides whether to reject or
// pause an append because of the disk. The rules for low free space are in disk-space.ts.

import { type Clock, type Logger, type StorageEngine, TaskScope } from '@klamm/base/env'
import type { CodedNotice } from '@klamm/protocol/health-codes'
import type { SegmentStore } from '../segments/segment-store.ts'
import {
  type Appender,
  clientReserveBytes,
  DiskSpace,
  fillingProblem,
  leavesRoom,
  maxReserveShare,
  mebibytes,
  nextCheckMs,
} from './disk-space.ts'

/**
 * A fast disk can fill up between two periodic checks. So free space is also checked whenever the
 * broker has appended this many bytes. Each broker on a shared disk may write this much before it
 * notices that the disk is full.
 */
const checkIntervalBytes = 8 * 1024 * 1024

export interface DiskMonitorOptions {
  readonly clock: Clock
  readonly log: Logger
  readonly engine: Pick<StorageEngine, 'freeBytes' | 'usage' | 'checkFiles'>
  readonly store: Pick<SegmentStore, 'queuedBytes' | 'appendedBytes' | 'resume'>
  /**
   * The limit on unflushed bytes across all logs. Above it, client appends are rejected and replica
   * fetching pauses.
   */
  readonly maxQueuedBytes: number
  /** The current value of log.dir.min.free.bytes, or `defaultReserveBytes`. */
  readonly reserveBytes: () => number
  /** What must be written before the space of finished jobs can be freed. Default: 0. */
  readonly rewriteBytes?: () => number
  /** The current value of log.dir.max.bytes; negative means the whole disk. */
  readonly volumeBytes: () => number
  readonly onFailure: (error: unknown) => void
}

export class DiskMonitor implements AsyncDisposable {
  readonly #options: DiskMonitorOptions
  readonly #scope: TaskScope
  readonly #space = new DiskSpace()
  #freeBytes = Number.POSITIVE_INFINITY
  /** The store's `appendedBytes` at the last check of free disk space. */
  #appendedBytes = -0 // See `BufferPool.takenBytes`.
  #volumeBytes = -1
  #expansions = 0
  #clientReserveBytes = 0
  #canRewrite = false
  /** Whether so little is free, compared with the stored jobs, that their logs should be short. */
  isScarce = false

  constructor(options: DiskMonitorOptions) {
    this.#options = options
    this.#scope = new TaskScope((_task, error) => options.onFailure(error))
  }

  /** Checks free disk space once synchronously, and then periodically. */
  start(): void {
    this.check()
    this.#scope.spawn('watching the disk', signal => this.#run(signal))
  }

  /** Whether client appends are rejected for lack of disk space. */
  get isFull(): boolean {
    return this.#space.isRefused('client')
  }

  /** For health, which has a reason of its own for a full disk. */
  get notices(): CodedNotice[] {
    const message = !this.isFull && fillingProblem(this.#freeBytes, this.#clientReserveBytes)
    return message ? [{ code: 'disk_filling', message, isDegrading: false }] : []
  }

  /** Whether clients are refused, and `rewriteBytes` still fit. */
  get shouldRewrite(): boolean {
    return this.isFull && this.#canRewrite
  }

  /** Whether the write backlog is so large that produce and replication must pause. */
  get isBehind(): boolean {
    return this.#options.store.queuedBytes >= this.#options.maxQueuedBytes
  }

  /** Bytes that may still be written, as of the last check of free disk space. */
  get freeBytes(): number {
    return this.#freeBytes
  }

  /** What optional work may write without getting clients refused before the next check. */
  get headroomBytes(): number {
    const marginBytes = 4 * checkIntervalBytes
    return this.isFull ? 0 : Math.max(0, this.#freeBytes - this.#clientReserveBytes - marginBytes)
  }

  /** The number of times that log.dir.max.bytes was raised since the broker started. */
  get expansions(): number {
    return this.#expansions
  }

  /**
   * The size and the free bytes of the volume, and the bytes that this broker uses. The volume is
   * either the device or log.dir.max.bytes, whichever leaves less space.
   */
  usage(): { readonly totalBytes: number; readonly freeBytes: number; readonly usedBytes: number } {
    try {
      this.#options.engine.checkFiles?.()
    } catch (error) {
      // A health check must not find the broker healthy until the next periodic check.
      this.#options.onFailure(error)
      return { totalBytes: 0, freeBytes: 0, usedBytes: 0 }
    }
    const { freeBytes, usedBytes, deviceUsedBytes = usedBytes } = this.#options.engine.usage()
    const limitBytes = this.#options.volumeBytes()
    const leftBytes = Math.max(0, limitBytes - usedBytes)
    if (limitBytes >= 0 && leftBytes <= freeBytes) {
      return { totalBytes: limitBytes, freeBytes: leftBytes, usedBytes }
    }
    return { totalBytes: freeBytes + deviceUsedBytes, freeBytes, usedBytes }
  }

  /** The error message for an append that must be rejected; undefined if it is accepted. */
  rejection(appender: Appender): string | undefined {
    const { store } = this.#options
    if (appender === 'client' && this.isBehind) {
      return 'the disk of the broker cannot keep up with the producers'
    }
    if (store.appendedBytes - this.#appendedBytes >= checkIntervalBytes) this.check()
    if (!this.#space.isRefused(appender)) return undefined
    const free = `the disk of the broker is full: ${mebibytes(this.#freeBytes)} free`
    return `${free}, ${mebibytes(this.#clientReserveBytes)} reserved`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#scope[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#options.clock.sleep(
        nextCheckMs(this.#freeBytes, this.#clientReserveBytes),
        signal,
      )
      this.#options.engine.checkFiles?.()
      this.#options.store.resume()
      this.check()
    }
  }

  /**
   * The reserved free space. It is capped, since the configured reserve could otherwise take up all
   * of a small volume.
   */
  get #reserveBytes(): number {
    const { reserveBytes, volumeBytes } = this.#options
    const volume = volumeBytes()
    return volume < 0 ? reserveBytes() : Math.min(reserveBytes(), volume * maxReserveShare)
  }

  /** Measures free space and updates which appends are rejected. */
  check(): void {
    const { engine, store, log, volumeBytes } = this.#options
    this.#appendedBytes = store.appendedBytes
    const before = this.#volumeBytes
    this.#volumeBytes = volumeBytes()
    if (before >= 0 && this.#volumeBytes > before) this.#expansions += 1
    // Call `usage` only if log.dir.max.bytes is set, because `usage` has to stat every file.
    const diskFreeBytes = engine.freeBytes()
    const freeBytes = this.#volumeBytes < 0 ? diskFreeBytes : this.usage().freeBytes
    // Count queued bytes as already written.
    const unwritten = store.queuedBytes
    this.#freeBytes = Math.max(0, freeBytes - unwritten)
    const reserveBytes = this.#reserveBytes
    const rewriteBytes = this.#options.rewriteBytes?.() ?? 0
    this.#clientReserveBytes = clientReserveBytes(reserveBytes, rewriteBytes)
    this.#canRewrite = leavesRoom(this.#freeBytes, reserveBytes, rewriteBytes)
    this.isScarce = this.headroomBytes < 2 * rewriteBytes
    const onDiskBytes = diskFreeBytes - unwritten
    if (!this.#space.update(this.#freeBytes, reserveBytes, onDiskBytes, rewriteBytes)) return
    const { refused } = this.#space
    const room = { freeBytes: this.#freeBytes, reserveBytes: this.#clientReserveBytes, refused }
    if (refused.length === 0)
      log.info('disk space recovered: accepting produce requests again', room)
    else log.warn('the disk is full: rejecting produce requests; fetches continue', room)
  }
}
