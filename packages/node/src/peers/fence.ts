// Keeps the generations of a cluster apart (REC-5). Only members of the same generation connect. A
// broker that learns of a later generation of its own is fenced for good.
//
// Configured voters that have all lost their disks found a second cluster with the same ids, whose
// Raft log looks like the first one's. A voter founds a cluster at most once, so a broker that they
// do not list knows the second one by a voter's new token (JOIN-8).

import { ConfigError } from '@klamm/base/env'
import {
  type GenerationStore,
  generationOf,
  type Lineage,
  type StoredGeneration,
} from '../directory/generation.ts'

/** What one side of a connection says of its generation. */
export interface GenerationClaim {
  /** Default: that of a cluster that was never recovered. */
  readonly lineage?: Lineage | undefined
  /** If true, `lineage` is not the sender's own, but the one that has replaced it. */
  readonly isFenced?: boolean | undefined
  /** See `StoredGeneration.founder`; '' if the sender has none. Absent from a client. */
  readonly founder?: string | undefined
}

type Peer = GenerationClaim & { readonly brokerId?: number; readonly standing?: string }

const secondFounding =
  'has founded a second cluster on an empty disk, which this broker does not join. To go on with ' +
  'the data of this broker, stop the voters, run "klamm recover" on it, and start them empty. To ' +
  'keep the second cluster instead, start this broker with an empty data directory'

export interface GenerationCheck {
  readonly claim: GenerationClaim
  /** Returns why the other side must be rejected, as the rest of a sentence about it. */
  check(theirs: Peer): string | undefined
  /** Called when data of the cluster may flow. */
  settle?(): void
}

export class Fence implements GenerationCheck {
  readonly #store: GenerationStore
  readonly #fenced = new AbortController()
  #stored: StoredGeneration
  #isBlank: boolean
  readonly #watched: readonly number[]
  #hasMetSecond = false

  /**
   * A blank broker has no data, and adopts a later generation until `settle` is called. `watched`
   * are the voters that could found a cluster without asking this broker.
   */
  constructor(store: GenerationStore, isBlank = false, watched: readonly number[] = []) {
    this.#watched = watched
    this.#store = store
    this.#stored = store.read()
    this.#isBlank = isBlank
    if (this.#stored.fencedBy !== undefined) this.#fenced.abort(new FencedError(this.#stored))
  }

  get lineage(): Lineage {
    return this.#stored.lineage
  }

  /** Aborts with a ConfigError when the broker is fenced. */
  get signal(): AbortSignal {
    return this.#fenced.signal
  }

  get claim(): GenerationClaim {
    const { lineage, fencedBy, founder = '' } = this.#stored
    return fencedBy === undefined ? { lineage, founder } : { lineage: fencedBy, isFenced: true }
  }

  settle(): void {
    this.#isBlank = false
  }

  /** Call when this broker founds a cluster, before it runs Raft. */
  found(token: string): void {
    this.#change({ ...this.#stored, founder: this.#stored.founder ?? token })
  }

  check(theirs: Peer): string | undefined {
    const { lineage = '' } = theirs
    if (!this.signal.aborted && isLater(lineage, this.lineage)) {
      this.#change(this.#isBlank ? { lineage } : { lineage: this.lineage, fencedBy: lineage })
    }
    if (this.signal.aborted) return 'cannot be a peer of this broker, which is fenced'
    return mismatch(this.lineage, theirs) ?? this.#checkFounder(theirs)
  }

  #checkFounder(theirs: Peer): string | undefined {
    const { brokerId = -1, standing, founder } = theirs
    if (!this.#watched.includes(brokerId) || standing !== 'started') return undefined
    const { founders } = this.#stored
    // All voters found together, so one of them also gives away those that cannot be compared.
    if (founder && founder === founders?.[brokerId]) this.#hasMetSecond = false
    this.#hasMetSecond ||= isSecondFounder(this.#stored, theirs)
    if (this.#hasMetSecond) return secondFounding
    if (founder !== undefined && founders?.[brokerId] === undefined)
      this.#change({ ...this.#stored, founders: { ...founders, [brokerId]: founder } })
    return undefined
  }

  /** For a broker that learns from its backup's lease that the cluster was restored. */
  replace(by: Lineage): void {
    if (!this.signal.aborted) this.#change({ lineage: this.lineage, fencedBy: by })
  }

  #change(next: StoredGeneration): void {
    this.#stored = next
    try {
      this.#store.write(next)
    } catch (cause) {
      const message = `the generation of the cluster cannot be stored: ${Object(cause).message}`
      if (next.fencedBy === undefined) this.#fenced.abort(new ConfigError(message, { cause }))
    }
    if (next.fencedBy !== undefined) this.#fenced.abort(new FencedError(next))
  }
}

/** The clients of a service have the generation of its data directory, which may still change. */
export function clientGeneration(store: Pick<GenerationStore, 'read'>): GenerationCheck {
  return {
    get claim() {
      return { lineage: store.read().lineage }
    },
    check(theirs) {
      const stored = store.read()
      const founding = isSecondFounder(stored, theirs) ? secondFounding : undefined
      return mismatch(stored.lineage, theirs) ?? founding
    },
  }
}

function isSecondFounder(
  { founders }: StoredGeneration,
  { brokerId = -1, founder }: Peer,
): boolean {
  return Boolean(founder) && founder !== (founders?.[brokerId] ?? founder)
}

/** Whether `lineage` came from `than` by one or more recoveries. */
export function isLater(lineage: Lineage, than: Lineage): boolean {
  return lineage !== than && lineage.startsWith(than)
}

function mismatch(own: Lineage, theirs: GenerationClaim): string | undefined {
  const { lineage = '', isFenced } = theirs
  if (isFenced === true || isLater(own, lineage)) return 'is from before a recovery of the cluster'
  if (isLater(lineage, own)) return 'is of the recovered cluster, which has replaced this instance'
  if (lineage === own) return undefined
  return 'was recovered from another disk of the cluster, and the two never merge'
}

export class FencedError extends ConfigError {
  readonly fencedBy: Lineage

  constructor({ lineage, fencedBy = '' }: StoredGeneration) {
    super(
      `this broker is fenced: its data is of generation ${generationOf(lineage)}, and the cluster ` +
        `was recovered from another disk as generation ${generationOf(fencedBy)}. Move the data ` +
        'directory aside, and start the broker with an empty one. The old directory may hold ' +
        'records that the cluster lacks: "klamm log dump DIRECTORY --records" prints them',
    )
    this.fencedBy = fencedBy
  }
}
