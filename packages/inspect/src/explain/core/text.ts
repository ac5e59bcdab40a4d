// Formats numbers, durations and names for the diagnoses (findings) that `klamm explain` prints.

import { counted, numberText } from '../../state/core/counts.ts'
import type { Member, Observations, TopicPartition } from './observations.ts'

export { shellWord } from '../../state/core/shell-word.ts'
export { counted, numberText }

/** The maximum number of partitions, members or jobs that one finding lists by name. */
const maxNamed = 5

const durationUnits = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const

export function durationText(ms: number): string {
  const [unit, size] = durationUnits.find(([, size]) => ms >= 2 * size) ?? ['s', 1_000]
  return ms < 1_000 ? `${numberText(ms)} ms` : `${numberText(ms / size)} ${unit}`
}

export function partitionText({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

export function memberText({ clientId, host }: Member): string {
  return `client ${clientId} on ${host}`
}

/** Names the group, queue or topic being diagnosed, such as `group billing` or `queue mail`. */
export function subjectText({ kind, name }: Pick<Observations, 'kind' | 'name'>): string {
  return `${kind} ${name}`
}

export function capitalized(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`
}

/**
 * Chooses the words that the output uses. For a queue it says "job" instead of "record", and
 * "worker" instead of "member".
 */
export function nounsOf({ kind }: Observations): { record: string; member: string } {
  return kind === 'queue'
    ? { record: 'job', member: 'worker' }
    : { record: 'record', member: 'member' }
}

/** One sentence for each of the first few items, and one for the rest. */
export function sentences<T>(items: readonly T[], sentence: (item: T) => string): string[] {
  const more = items.length - maxNamed
  const rest = more > 0 ? [`The same applies to ${numberText(more)} more.`] : []
  return [...items.slice(0, maxNamed).map(sentence), ...rest]
}

/** Formats a list and abbreviates a long one, such as `a, b, c, d, e and 7 more`. */
export function listed(items: readonly (string | number)[]): string {
  const more = items.length - maxNamed
  return `${items.slice(0, maxNamed).join(', ')}${more > 0 ? ` and ${numberText(more)} more` : ''}`
}

/** Formats broker ids, such as `broker 1` or `brokers 1, 2`. */
export function brokersText(ids: readonly number[]): string {
  const unique = [...new Set(ids)].sort((a, b) => a - b)
  return `${unique.length === 1 ? 'broker' : 'brokers'} ${listed(unique)}`
}
