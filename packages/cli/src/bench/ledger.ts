// Accounts for one thread's records by their sequence numbers, to find those that were acknowledged
// but are missing. It takes two bits per record: 25 MB for 100 million.

/** The form in which a ledger is copied between threads. */
export interface LedgerData {
  acknowledged: Uint8Array
  found: Uint8Array
  readonly counts: { acknowledged: number; missing: number; duplicates: number }
}

export class Ledger {
  readonly data: LedgerData

  constructor(data?: LedgerData) {
    this.data = data ?? {
      acknowledged: new Uint8Array(),
      found: new Uint8Array(),
      counts: { acknowledged: 0, missing: 0, duplicates: 0 },
    }
  }

  /** The cluster has acknowledged `count` records, starting at `first`. */
  acknowledge(first: number, count: number): void {
    const { data } = this
    data.acknowledged = withRoomFor(data.acknowledged, first + count)
    for (let sequence = first; sequence < first + count; sequence++) {
      if (!add(data.acknowledged, sequence)) continue
      data.counts.acknowledged += 1
      if (!has(data.found, sequence)) data.counts.missing += 1
    }
  }

  /** The record was read, or the job was run. A job can run before its `add` is acknowledged. */
  find(sequence: number): void {
    const { data } = this
    data.found = withRoomFor(data.found, sequence)
    if (!add(data.found, sequence)) data.counts.duplicates += 1
    else if (has(data.acknowledged, sequence)) data.counts.missing -= 1
  }
}

export interface Loss {
  /** `unverified`: the check could not be completed, so records may or may not be lost. */
  readonly status: 'none' | 'lost' | 'unverified'
  readonly acknowledged: number
  /** Null if the status is `unverified`. */
  readonly lost: number | null
  /** Records that were stored, or jobs that ran, more than once. */
  readonly duplicates: number
  /** Why the check could not be completed. */
  readonly reason?: string
}

/** The outcome of one check. With a `doubt`, the search for the missing records was incomplete. */
export function lossOf(counts: readonly LedgerData['counts'][], doubt?: string): Loss {
  const sum = (name: keyof LedgerData['counts']): number =>
    counts.reduce((total, each) => total + each[name], 0)
  const [acknowledged, lost, duplicates] = [sum('acknowledged'), sum('missing'), sum('duplicates')]
  if (doubt !== undefined)
    return { status: 'unverified', acknowledged, lost: null, duplicates, reason: doubt }
  return { status: lost > 0 ? 'lost' : 'none', acknowledged, lost, duplicates }
}

/** Why records may be missing from a topic without being lost, after `read` were found in it. */
export function cleanupDoubtOf(
  offsets: readonly { readonly low: number; readonly high: number }[],
  read: number,
  mayCompact = false,
): string | undefined {
  // Compaction leaves offsets without a record, whereas a truncated log reuses its offsets.
  const span = offsets.reduce((sum, { low, high }) => sum + high - low, 0)
  if (mayCompact && read < span) return "the topic's compaction has deleted records"
  return offsets.some(({ low }) => low > 0)
    ? "the topic's retention has deleted records"
    : undefined
}

/** A loss in one round is certain, even if another round is unverified. */
export function totalLoss(rounds: readonly Loss[]): Loss {
  const counts = rounds.map(each => ({ ...each, missing: each.lost ?? 0 }))
  const reason = rounds.find(each => each.reason !== undefined)?.reason
  const total = lossOf(counts)
  if (reason === undefined) return total
  return total.status === 'lost' ? { ...total, reason } : lossOf(counts, reason)
}

function withRoomFor(bits: Uint8Array, sequence: number): Uint8Array {
  const bytes = Math.floor(sequence / 8) + 1
  if (bytes <= bits.length) return bits
  const grown = new Uint8Array(Math.ceil(1.25 * bytes) + 1_024)
  grown.set(bits)
  return grown
}

function has(bits: Uint8Array, sequence: number): boolean {
  return ((bits[Math.floor(sequence / 8)] ?? 0) & (1 << (sequence % 8))) !== 0
}

/** Returns false if the bit was already set. */
function add(bits: Uint8Array, sequence: number): boolean {
  if (has(bits, sequence)) return false
  const at = Math.floor(sequence / 8)
  bits[at] = (bits[at] ?? 0) | (1 << (sequence % 8))
  return true
}
