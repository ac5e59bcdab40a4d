// The catalogue that a controller's next manifest will have. Rounds add their uploads to it, and
// the verifier its marks, also while a manifest is being written.

import { type Catalogue, emptyLog, type StoredLog } from './catalogue.ts'
import { hasAbsentTier, isDamaged, isMarked } from './damage.ts'
import type { Uploaded } from './messages.ts'
import { withUploaded } from './upload-plan.ts'

export class NextCatalogue {
  readonly #logs: Map<string, StoredLog>
  /** The logs that have a mark, or have had one since the newest manifest. */
  readonly #marked = new Set<string>()
  #written: Catalogue
  #isChanged = false

  /** `written` is the catalogue of the newest manifest. */
  constructor(written: Catalogue) {
    this.#written = written
    this.#logs = new Map(written)
    for (const [id, log] of written) if (isMarked(log)) this.#marked.add(id)
  }

  /** It changes with every call that changes a log, so copy it before an await. */
  get logs(): Catalogue {
    return this.#logs
  }

  get written(): Catalogue {
    return this.#written
  }

  /** Whether a log has changed since the newest manifest. A removal shows in the metadata. */
  get isChanged(): boolean {
    return this.#isChanged
  }

  get hasMarks(): boolean {
    return this.#marked.size > 0
  }

  /** Whether a log is damaged, or its repair is not in a manifest yet. */
  get hasDamage(): boolean {
    return [...this.#marked].some(id => !this.#isWritten(id) || isDamaged(this.log(id)))
  }

  log(id: string): StoredLog {
    return this.#logs.get(id) ?? emptyLog
  }

  /**
   * Whether the records from `tierEnd` on may leave the disks, as far as damage goes. None may
   * while this store lacks a tier, because the cluster may return to the store that has it.
   */
  mayOffload(id: string, tierEnd: number): boolean {
    if ([...this.#marked].some(each => hasAbsentTier(this.log(each)))) return false
    if (!this.#marked.has(id)) return true
    const { extents } = this.log(id)
    return this.#isWritten(id) && !extents.some(({ damage, to }) => damage && to > tierEnd)
  }

  add(uploaded: Uploaded): void {
    const before = this.log(uploaded.id)
    const after = withUploaded(before, uploaded)
    if (after !== before) this.replace(uploaded.id, after)
  }

  replace(id: string, log: StoredLog): void {
    this.#logs.set(id, log)
    if (isMarked(log)) this.#marked.add(id)
    this.#isChanged = true
  }

  /** Call when every log but those in `ids` equals the cut. `pointMs` is of the last point. */
  markStale(ids: ReadonlyMap<string, unknown>, pointMs: number): void {
    for (const id of this.#marked) {
      const { staleMs, ...log } = this.log(id)
      if (staleMs !== undefined && !ids.has(id)) this.replace(id, log)
    }
    for (const id of ids.keys()) {
      const log = this.log(id)
      if (log.staleMs !== undefined) continue
      this.replace(id, { ...log, staleMs: log === emptyLog ? 0 : Math.floor(pointMs) })
    }
  }

  keepOnly(exists: (id: string) => boolean): void {
    for (const id of this.#logs.keys()) if (!exists(id)) this.#logs.delete(id)
  }

  /** Call when a manifest with this copy of `logs` is stored. */
  stored(written: Catalogue): void {
    this.#written = written
    // Only the verifier changes a log during the put.
    this.#isChanged = [...this.#marked].some(id => !this.#isWritten(id))
    for (const id of this.#marked) {
      if (this.#isWritten(id) && !isMarked(this.log(id))) this.#marked.delete(id)
    }
  }

  #isWritten(id: string): boolean {
    return this.#logs.get(id) === this.#written.get(id)
  }
}
