// Parses the lines that the writer reports, to derive which data must be on the disk after a power
// cut, and which may be. Most lines are reported after a change is durable. The `soon` lines
// announce a change in advance, because it may become durable before the writer is notified.

import { present } from '@klamm/base'

export interface LogGuarantee {
  /**
   * The acknowledged end offset. All earlier records must be present. A truncation lowers this
   * value.
   */
  end: number
  /** The log start offset must be between `start` and `latestStart`. */
  start: number
  latestStart: number
  /**
   * The completed truncations. Batches that start at or after `from` must have the leader epoch
   * `epoch` or a later one.
   */
  truncations: { readonly from: number; readonly epoch: number }[]
}

export interface ErasureGuarantee {
  /** The number of erasures that have ended. No file may have their secrets. */
  count: number
  /** The number of acknowledged commits to the job table. */
  version: number
}

export interface Guarantees {
  readonly erasure: ErasureGuarantee
  readonly logs: Record<string, LogGuarantee>
  /**
   * The stored Raft state must be the state after n writes, for some n from `raft` to
   * `raftPending`.
   */
  raft: number
  raftPending: number
}

export function noGuarantees(): Guarantees {
  return { erasure: { count: 0, version: 0 }, logs: {}, raft: 0, raftPending: 0 }
}

/** Updates `guarantees` from one line of the writer, in the format `what id numbers…`. */
export function applyReport(guarantees: Guarantees, line: string): void {
  const [what, id = '', first = '', second = ''] = line.split(' ')
  const number = Number(first)
  if (id === 'erasure') {
    guarantees.erasure[what === 'done' ? 'count' : 'version'] = number
    return
  }
  if (id === 'raft') {
    if (what === 'soon') guarantees.raftPending = number
    else guarantees.raft = number
    return
  }
  guarantees.logs[id] ??= { end: 0, start: 0, latestStart: 0, truncations: [] }
  const log = present(guarantees.logs[id], 'a reported log must have an entry')
  switch (what) {
    case 'end':
      log.end = Math.max(log.end, number)
      break
    case 'cutSoon':
      log.end = Math.min(log.end, number)
      break
    case 'cut':
      log.truncations = log.truncations.filter(({ from }) => from < number)
      log.truncations.push({ from: number, epoch: Number(second) })
      break
    case 'startSoon':
      log.latestStart = number
      break
    case 'start':
      log.start = number
      break
    default:
      throw new Error(`unknown report from the writer process: ${line}`)
  }
}
