// Judges whether memory has stopped growing. The limit is in MB a minute, because a leak of 1 MB a
// minute adds only a few percent to a service within a run.

import { flatnessOf } from './flatness.ts'

export interface Plateau {
  /** The medians of the second and the last third of the samples. */
  readonly before: number
  readonly after: number
  readonly mbPerMinute: number
  readonly verdict: 'flat' | 'grows' | 'unknown'
}

/** In a shorter run, the samples vary by more than a leak would add. */
export const minMinutes = 30

/** The samples are spread evenly over `minutes`. */
export function plateauOf(
  samplesMb: readonly number[],
  minutes: number,
  maxMbPerMinute: number,
): Plateau {
  const { before, after } = flatnessOf(samplesMb, { factor: 1, by: 'median' })
  const minutesBetween = (Math.floor(samplesMb.length / 3) * minutes) / samplesMb.length
  const mbPerMinute = (after - before) / minutesBetween
  const isKnown = minutes >= minMinutes && [...samplesMb, mbPerMinute].every(Number.isFinite)
  const verdict = mbPerMinute <= maxMbPerMinute ? 'flat' : 'grows'
  return { before, after, mbPerMinute, verdict: isKnown ? verdict : 'unknown' }
}
