// The keys of a backup's objects. A manifest's name says all that a list of restore points shows.
//
//   klamm-backup.json                       which cluster the prefix belongs to
//   klamm-write-check                       empty: tests an S3 store, or creates a preview's folder
//   HISTORY/points/TERM-ROUND-TIME-KIND     a manifest
//   HISTORY/points/TERM-leased              empty: that term's controller held the lease
//   HISTORY/data/TERM-ROUND-BROKER-NUMBER   batches and index pages
//   HISTORY/lease/NUMBER                    which single instance or cluster may serve
//   HISTORY/owners/NUMBER                   the points that owners without a lease report
//   HISTORY/writer/NUMBER                   which copy of an owner's disks may write
//
// Terms and rounds are padded, so that a tool that lists the names shows them in order.

export const claimKey = 'klamm-backup.json'

/** The history of a cluster that was never restored. */
export const firstHistory = 'original'

/** One attempt of one controller to make a restore point. No two attempts have the same. */
export interface Round {
  /** The Raft term of the controller, plus `WriterState.termOffset`. */
  readonly term: number
  /** Counts the attempts of the term from 1. Round 0 is a restore's take-over manifest. */
  readonly round: number
}

export interface ManifestName extends Round {
  /** The controller's wall clock at the cut. */
  readonly timeMs: number
  /** A full manifest starts a chain. Any other describes the changes since its parent. */
  readonly isFull: boolean
  /** False if the manifest only records the progress of a long upload. */
  readonly isPoint: boolean
  /** Whether its writer held the history's lease. Not part of the name: see `leaseMarkerText`. */
  readonly isLeased?: boolean
  /** Set on a point in which a log is older than the others, or lacks records. */
  readonly isIncomplete?: boolean
}

export function compareRounds(a: Round, b: Round): number {
  return a.term - b.term || a.round - b.round
}

export function manifestFolder(history: string): string {
  return `${history}/points/`
}

export function dataFolder(history: string): string {
  return `${history}/data/`
}

export function leaseFolder(history: string): string {
  return `${history}/lease/`
}

export function writerFolder(history: string): string {
  return `${history}/writer/`
}

export function ownersFolder(history: string): string {
  return `${history}/owners/`
}

/** An object beside the manifests, so that one listing has both. */
export function leaseMarkerText(term: number): string {
  return `${padded(term)}-leased`
}

/** Undefined for any other object. */
export function termOfLeaseMarker(text: string): number | undefined {
  return /^\d{10}-leased$/.test(text) ? Number.parseInt(text, 10) : undefined
}

export function manifestText(name: ManifestName): string {
  const kind = `${name.isFull ? 'full' : 'changes'}${name.isPoint ? '' : '.partial'}`
  const mark = name.isPoint && name.isIncomplete ? '.incomplete' : ''
  return `${roundText(name)}-${Math.floor(name.timeMs)}-${kind}${mark}`
}

/** Undefined for an object that is not a manifest. */
export function parseManifest(text: string): ManifestName | undefined {
  const match = /^(\d{10})-(\d{10})-(\d{1,16})-(full|changes)(\.partial|\.incomplete)?$/.exec(text)
  if (match === null) return undefined
  const [, term, round, time, kind, mark] = match
  return {
    term: Number(term),
    round: Number(round),
    timeMs: Number(time),
    isFull: kind === 'full',
    isPoint: mark !== '.partial',
    ...(mark === '.incomplete' && { isIncomplete: true }),
  }
}

export function dataText(round: Round, brokerId: number, count: number | 'index'): string {
  return `${roundText(round)}-${brokerId}-${count}`
}

/** Undefined for an object that no broker has written. */
export function roundOfData(text: string): Round | undefined {
  const match = /^(\d{10})-(\d{10})-\d+-(\d+|index)$/.exec(text)
  return match === null ? undefined : { term: Number(match[1]), round: Number(match[2]) }
}

function roundText({ term, round }: Round): string {
  return `${padded(term)}-${padded(round)}`
}

function padded(number: number): string {
  return `${number}`.padStart(10, '0')
}
