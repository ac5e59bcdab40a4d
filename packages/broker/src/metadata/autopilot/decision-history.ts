// The autopilot's latest decisions, and what it cannot do at present, as stored for operators.

import type { MetadataImage } from '../image/image.ts'
import type { ConfigRecord } from '../records/records.ts'
import { type Decision, storedAutopilot, storedRecords } from './stored.ts'

/** Each change rewrites a whole list, so the lists are short. */
const maxDecisions = 30
const maxBlocked = 10

/** A task that takes many rounds is entered again after this many ms. */
const repeatMs = 60_000

interface Entries {
  /** Decisions that are made once. */
  readonly events: readonly Decision[]
  /** Decisions that come up in each round of a task. */
  readonly moves: readonly Decision[]
  /** Everything that is blocked now. Each is entered when it first appears. */
  readonly blocked: readonly Decision[]
}

/** The records that store the entries, and those of them that are new. */
export function historyRecords(
  image: MetadataImage,
  entries: Entries,
  wallMs: number,
): { readonly records: readonly ConfigRecord[]; readonly decisions: readonly Decision[] } {
  const { decisions: before = [], blocked: wereBlocked = [] } = storedAutopilot(image)
  const recent = before.filter(({ atMs }) => Math.abs(wallMs - atMs) < repeatMs)
  const blocked = entries.blocked.slice(0, maxBlocked)
  const decisions = [
    ...entries.events,
    ...entries.moves.filter(each => !isAmong(each, recent)),
    ...blocked.filter(each => !isAmong(each, wereBlocked) && !isAmong(each, recent)),
  ]
  const added = decisions.map(each => ({ ...each, atMs: wallMs }))
  const records = storedRecords(image, {
    blocked: blocked.length === 0 ? undefined : blocked,
    ...(added.length > 0 && { decisions: [...before, ...added].slice(-maxDecisions) }),
  })
  return { records, decisions }
}

function isAmong({ action, reason }: Decision, others: readonly Decision[]): boolean {
  return others.some(other => other.action === action && other.reason === reason)
}
