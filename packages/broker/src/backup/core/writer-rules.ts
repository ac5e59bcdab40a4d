// Which set of disks may write to a history (COPY-2, docs/internals/design/backup.md#histories). A
// copy of a cluster's disks has the same ids and terms as the original, so the history names its
// writer in a log of entries.
//
// Disks that are no longer where they last wrote get a new id. They have moved or are a copy, and
// ask the writer. If it answers, they are a copy. If they replace it and it returns soon, it wins.

import { recoveryTermJump } from '../../metadata/image/recovered.ts'
import { compareRounds, type ManifestName, type Round } from './names.ts'

/** Where a data directory is. */
export interface DiskPlace {
  /** Two directories that can be locked at the same time never have the same. */
  readonly id: string
  /** The host name and the path. */
  readonly name: string
}

/** What a broker, or all that serve, know of their disks. */
export interface DiskFacts {
  /** Since the last round in which they took part. Undefined if there was none. */
  readonly place: 'same' | 'sameName' | 'other' | undefined
  /** The last round in which they were asked to upload. */
  readonly lastRound: Round | undefined
  readonly wasStoppedCleanly: boolean
}

export interface Writer {
  readonly id: string
  /** The place of its controller, for messages. */
  readonly name: string
  /** The term of the restore that made its cluster; 0 without one. */
  readonly restoreTerm: number
  /** The term of its rounds when it became the writer. */
  readonly term: number
  /** How often it looks for a question. */
  readonly pollMs: number
  readonly retentionMs: number
}

export interface FormerWriter extends Pick<Writer, 'id' | 'retentionMs'> {
  /** The wall time until which it can take the history back. */
  readonly untilMs: number
  /** The newest manifest when it was replaced. */
  readonly last: ManifestName | undefined
  /** Whether its successor lacked that manifest's writes. */
  readonly wasAhead: boolean
  /** Whether its successor had another host name or path. */
  readonly wasRenamed: boolean
}

/** The last entry counts. */
export interface WriterEntry {
  readonly writer: Writer
  /** How many questions it has answered. */
  readonly answers: number
  /** The place of the disks that ask whether it still runs. */
  readonly askedBy?: string | undefined
  /** Oldest first. */
  readonly former: readonly FormerWriter[]
}

/** Disks that are not the writer. */
export interface Candidate extends DiskFacts {
  readonly id: string
  /** The term that their rounds would have. */
  readonly term: number
  readonly holdsLease: boolean
  readonly wallMs: number
}

/** How they become the writer. */
export interface Succession {
  /** For how long a question must go unanswered first; 0 if none is needed. */
  readonly silenceMs: number
  /** Set if the history has writes that the disks lack: the manifest that has their tiers. */
  readonly startsOverAt: Round | undefined
  readonly former: readonly FormerWriter[]
}

export const writerTimesMs = {
  /** A writer looks for a question once per interval of the backup, within these limits. */
  poll: { least: 1_000, most: 10_000 },
  /** For an election and the answer, in addition to two polls. */
  answer: 3_000,
  /** Old disks under another name are more often a copy, whose original is down, than a rescue. */
  outdated: 600_000,
  takeBack: 3_600_000,
  /** For how long health reports a refused copy. */
  warning: 300_000,
} as const

/**
 * A new writer's terms begin this far above those of the last one, which may still hold elections.
 */
export const termJump = 1_000
const maxFormerWriters = 16

/** A cluster has moved only if none of its disks has stayed. */
export function combinedFacts(all: readonly DiskFacts[]): DiskFacts {
  const used = all.filter(({ place }) => place !== undefined)
  const places = ['same', 'sameName', 'other'] as const
  return {
    place: places.find(place => used.some(each => each.place === place)),
    lastRound: all
      .flatMap(each => each.lastRound ?? [])
      .sort(compareRounds)
      .at(-1),
    wasStoppedCleanly: used.length > 0 && used.every(each => each.wasStoppedCleanly),
  }
}

export function hasMoved({ place = 'same' }: DiskFacts): boolean {
  return place !== 'same'
}

export function isBehind(lastRound: Round | undefined, manifest: Round | undefined): boolean {
  // A take-over has no writes of its own.
  if (manifest === undefined || manifest.round === 0) return false
  return lastRound === undefined || compareRounds(lastRound, manifest) < 0
}

/**
 * Whether disks may name themselves the writer although the last entry is unreadable: they are
 * where they last wrote, and no other writer has stored a manifest since. `term` is that of their
 * rounds, or undefined if the terms of another writer would not have jumped.
 */
export function wroteLast(facts: DiskFacts, term: number, newest: Round | undefined): boolean {
  if (hasMoved(facts)) return false
  if (newest === undefined || !isBehind(facts.lastRound, newest)) return true
  // A crash can lose the mark of the last round.
  return facts.place === 'same' && newest.term <= term && term < newest.term + recoveryTermJump / 2
}

/** How long a writer that runs can take to show that. */
export function answerMs(pollMs: number): number {
  return 2 * pollMs + writerTimesMs.answer
}

/** `newest` is the newest manifest. */
export function succession(
  entry: WriterEntry,
  self: Candidate,
  newest: ManifestName | undefined,
): Succession {
  const { lastRound, wallMs } = self
  const former = entry.former.filter(({ untilMs }) => wallMs < untilMs)
  const index = former.findIndex(each => each.id === self.id || hasMovedSince(each, self))
  if (index !== -1) {
    const kept = former.slice(0, former[index]?.id === self.id ? index : index + 1)
    const rounds = [lastRound, former[index]?.last].flatMap(each => each ?? [])
    return {
      silenceMs: 0,
      startsOverAt: rounds.sort(compareRounds).at(-1) ?? { term: -1, round: 0 },
      former: kept.map((each, i) =>
        i === index ? { ...each, wasAhead: false, wasRenamed: false } : each,
      ),
    }
  }
  const wasAhead = isBehind(lastRound, newest)
  const { id, retentionMs, pollMs } = entry.writer
  const replaced = {
    id,
    retentionMs,
    untilMs: wallMs + writerTimesMs.takeBack,
    last: newest,
    wasAhead,
    wasRenamed: self.place === 'other',
  }
  let silenceMs = answerMs(pollMs)
  // The survivor of a recovery is expected to be behind, and may not know the writer's id.
  const isRecovered = self.term > (newest?.term ?? 0) + recoveryTermJump / 2
  if (wasAhead && self.place !== 'sameName' && !isRecovered) silenceMs = writerTimesMs.outdated
  if (self.holdsLease || (self.wasStoppedCleanly && !wasAhead)) silenceMs = 0
  return {
    silenceMs,
    startsOverAt: wasAhead ? newest : undefined,
    former: [...former.slice(0, maxFormerWriters - 1), replaced],
  }
}

/** Whether these are the disks of a writer that moved meanwhile, and have the better claim. */
function hasMovedSince(
  { wasAhead, wasRenamed, last }: FormerWriter,
  { place, lastRound }: DiskFacts,
): boolean {
  if (last === undefined || lastRound === undefined || isBehind(lastRound, last)) return false
  if (wasAhead) return lastRound.term < last.term + termJump
  return wasRenamed && place === 'sameName' && lastRound.term === last.term
}

/** A restore to this time must stay possible, because a former writer may return. */
export function keptSinceMs({ former }: WriterEntry, wallMs: number): number {
  const times = former
    .filter(({ untilMs }) => wallMs < untilMs)
    .map(({ last, retentionMs }) => Math.min(last?.timeMs ?? wallMs, wallMs - retentionMs))
  return Math.min(wallMs, ...times)
}
