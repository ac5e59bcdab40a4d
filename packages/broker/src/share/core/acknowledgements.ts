// Validates the acknowledgement batches of one partition, and converts them into offset ranges that
// each have a single acknowledge type.

import type { ErrorName } from '@klamm/protocol/errors'
import type { Span } from './record-ranges.ts'

/** Indexed by the type's number in the protocol. */
const typeNames = ['gap', 'accept', 'release', 'reject', 'renew'] as const

export type AcknowledgeType = (typeof typeNames)[number]

export interface AcknowledgementBatch {
  readonly firstOffset: number
  /** The last offset of the acknowledged range, inclusive. */
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
  readonly klammError: string | null
  readonly klammNotAttempted: boolean
  readonly klammNeedsDeadLetter: boolean
}

export interface Acknowledgement extends Span {
  readonly type: AcknowledgeType
  readonly error: string | undefined
  /** For a release: whether the delivery is excluded from the record's delivery count. */
  readonly isNotAttempted: boolean
  /** For a rejection: whether it counts as a release if the group has no dead letter topic. */
  readonly needsDeadLetter?: boolean | undefined
}

export interface ShareError {
  readonly error: ErrorName
  readonly message: string
}

export interface AcknowledgementLimits {
  readonly isRenewAck: boolean
  /** Longer error texts are truncated. */
  readonly maxErrorLength: number
}

/**
 * The maximum number of acknowledged ranges per partition in one request. The in-flight records of
 * a share partition never need this many, even with a gap after every record.
 */
const maxAcknowledgedRanges = 50_000

export function parseAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  { isRenewAck, maxErrorLength }: AcknowledgementLimits,
): readonly Acknowledgement[] | ShareError {
  const runs: Acknowledgement[] = []
  let end = 0
  for (const batch of batches) {
    const message = problemOf(batch, end)
    if (message !== undefined) return { error: 'INVALID_REQUEST', message }
    const { firstOffset, acknowledgeTypes: types, klammNotAttempted: isNotAttempted } = batch
    const { klammNeedsDeadLetter: needsDeadLetter } = batch
    const error = truncated(batch.klammError, maxErrorLength)
    end = batch.lastOffset + 1
    for (let from = 0, to = 1; from < types.length; from = to++) {
      while (to < types.length && types[to] === types[from]) to += 1
      const type = typeNames[types[from] ?? -1]
      if (type === undefined || (type === 'renew' && !isRenewAck)) {
        const allowed = isRenewAck ? '0 to 4' : '0 to 3 (4 is allowed only if isRenewAck is set)'
        const text = `the acknowledge type must be ${allowed}, got ${types[from]}`
        return { error: 'INVALID_REQUEST', message: text }
      }
      if (runs.length === maxAcknowledgedRanges) {
        const text =
          `a partition may have at most ${maxAcknowledgedRanges} acknowledged ranges ` +
          'in one request'
        return { error: 'INVALID_REQUEST', message: text }
      }
      const runEnd = types.length === 1 ? end : firstOffset + to
      runs.push({
        first: firstOffset + from,
        end: runEnd,
        type,
        error,
        isNotAttempted,
        needsDeadLetter,
      })
    }
  }
  return runs
}

function problemOf(batch: AcknowledgementBatch, previousEnd: number): string | undefined {
  const { firstOffset, lastOffset, acknowledgeTypes: types } = batch
  if (firstOffset < previousEnd || lastOffset < firstOffset) {
    return (
      `acknowledged offsets must be in ascending order and at least ${previousEnd}, ` +
      `got ${firstOffset} to ${lastOffset}`
    )
  }
  if (types.length === 1 || types.length === lastOffset - firstOffset + 1) return undefined
  return `offsets ${firstOffset} to ${lastOffset} must have one acknowledge type, or one per offset, got ${types.length}`
}

function truncated(text: string | null, maxLength: number): string | undefined {
  if (text === null || text.length <= maxLength) return text ?? undefined
  // Copy the string, because in V8 a slice would keep the whole original text in memory.
  return [...text.slice(0, maxLength)].join('')
}
