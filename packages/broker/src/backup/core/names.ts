// The keys of a backup's objects. A manifest's name says all that a list of restore points shows.
//
//   klamm-backup.json            which cluster the prefix belongs to
//   HISTORY/points/TERM-ROUND-TIME-KIND
//   HISTORY/data/TERM-ROUND-BROKER-NUMBER

export const claimKey = 'klamm-backup.json'

/** The history of a cluster that was never restored. */
export const firstHistory = 'original'

/** One attempt of one controller to make a restore point. No two attempts have the same. */
export interface Round {
  /** The Raft term of the controller. */
  readonly term: number
  readonly round: number
}

export interface ManifestName extends Round {
  /** The controller's wall clock at the cut. */
  readonly timeMs: number
  /** A full manifest starts a chain. Any other describes the changes since its parent. */
  readonly isFull: boolean
  /** False if the manifest only records the progress of a long upload. */
  readonly isPoint: boolean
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

export function manifestText(name: ManifestName): string {
  const kind = `${name.isFull ? 'full' : 'changes'}${name.isPoint ? '' : '.partial'}`
  return `${roundText(name)}-${Math.floor(name.timeMs)}-${kind}`
}

/** Undefined for an object that is not a manifest. */
export function parseManifest(text: string): ManifestName | undefined {
  const match = /^(\d{10})-(\d{10})-(\d{1,16})-(full|changes)(\.partial)?$/.exec(text)
  if (match === null) return undefined
  const [, term, round, time, kind, partial] = match
  return {
    term: Number(term),
    round: Number(round),
    timeMs: Number(time),
    isFull: kind === 'full',
    isPoint: partial === undefined,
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
  return `${`${term}`.padStart(10, '0')}-${`${round}`.padStart(10, '0')}`
}
