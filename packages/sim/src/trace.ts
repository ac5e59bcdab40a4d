// The ordered record of a simulation's events: a running hash that must match between two runs of
// one seed, and the most recent events as text for debugging a failure.

import { RollingHash } from '@klamm/base'

export interface TraceOptions {
  /** How many of the last events are kept as text; 0, the default, keeps none. */
  readonly keepLines?: number
}

export class Trace {
  readonly #hash = new RollingHash()
  readonly #keepLines: number
  #lines: string[] = []
  #eventCount = 0

  constructor(options: TraceOptions = {}) {
    this.#keepLines = options.keepLines ?? 0
  }

  get eventCount(): number {
    return this.#eventCount
  }

  /** The hash of all events so far. The same seed and the same code give the same hash. */
  get hash(): string {
    return this.#hash.digest()
  }

  /**
   * Records an event at `nowMs`. `node` is the name of the node, or '' for an event that does not
   * belong to any node.
   */
  event(nowMs: number, node: string, kind: string, detail = ''): void {
    this.#mix(nowMs, node, kind, detail)
    if (this.#keepLines > 0) this.#keep(nowMs, node, kind, detail)
  }

  /**
   * Records data received by a node on a connection. The text form of this event shows a hash of
   * the data, not the data itself.
   */
  data(nowMs: number, node: string, connection: string, parts: readonly Uint8Array[]): void {
    this.#mix(nowMs, node, 'data', connection)
    for (const part of parts) hashHeadAndTail(this.#hash, part)
    if (this.#keepLines === 0) return
    const own = new RollingHash()
    for (const part of parts) hashHeadAndTail(own, part)
    this.#keep(nowMs, node, 'data', `${connection} ${own.digest()}`)
  }

  #mix(nowMs: number, node: string, kind: string, detail: string): void {
    this.#eventCount += 1
    this.#hash.number(nowMs)
    this.#hash.text(node)
    this.#hash.text(kind)
    this.#hash.text(detail)
  }

  #keep(nowMs: number, node: string, kind: string, detail: string): void {
    this.#lines.push(`${nowMs.toFixed(3)} ${node} ${kind} ${detail}`)
    // Trim in batches: shifting one line at a time would cost linear time per event.
    if (this.#lines.length > 2 * this.#keepLines) this.#lines = this.#lines.slice(-this.#keepLines)
  }

  /** The most recent events as text, oldest first. At most `keepLines` are returned. */
  lines(): readonly string[] {
    return this.#keepLines === 0 ? [] : this.#lines.slice(-this.#keepLines)
  }
}

/**
 * How many bytes are hashed from the start of a data chunk, and again from its end. The middle of
 * the chunk is skipped for speed.
 */
const endBytes = 48

/**
 * Hashes only the length, head and tail: enough to distinguish frames without reading megabytes.
 */
function hashHeadAndTail(hash: RollingHash, bytes: Uint8Array): void {
  const { length } = bytes
  hash.u32(length)
  hash.bytes(bytes, 0, Math.min(length, endBytes))
  if (length > endBytes) hash.bytes(bytes, Math.max(endBytes, length - endBytes), length)
}
