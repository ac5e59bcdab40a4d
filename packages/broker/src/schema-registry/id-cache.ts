// The responses to look-ups by id that a broker remembers, up to a size. The oldest go first.

export interface CachedSchema {
  readonly response: { readonly status: number; readonly body: Uint8Array }
  readonly subjects: ReadonlySet<string>
  /** When the leader was asked, in monotonic ms. */
  readonly askedMs: number
}

const overheadBytes = { entry: 600, subject: 80 } as const

export class IdCache {
  readonly #entries = new Map<string, CachedSchema & { readonly bytes: number }>()
  readonly #limitBytes: number
  #bytes = 0

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes
  }

  get(key: string): CachedSchema | undefined {
    return this.#entries.get(key)
  }

  set(key: string, entry: CachedSchema): void {
    this.delete(key)
    let bytes = overheadBytes.entry + 2 * key.length + entry.response.body.length
    for (const subject of entry.subjects) bytes += overheadBytes.subject + 2 * subject.length
    if (bytes > this.#limitBytes) return
    this.#entries.set(key, { ...entry, bytes })
    this.#bytes += bytes
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= this.#limitBytes) break
      this.delete(oldest)
    }
  }

  delete(key: string): void {
    this.#bytes -= this.#entries.get(key)?.bytes ?? 0
    this.#entries.delete(key)
  }

  clear(): void {
    this.#entries.clear()
    this.#bytes = 0
  }
}
