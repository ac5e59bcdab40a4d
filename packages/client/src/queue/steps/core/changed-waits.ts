// Finds a wait whose signals a deploy has changed. The store keeps listening to the old names, so
// the wait would time out although its signal has arrived.

import type { JobStep } from '@klamm/protocol/jobs'

/**
 * Describes the change, unless it no longer matters: a signal has ended the wait, or the handler
 * has acted on its timeout, by beginning a step after the ends up to `passed`.
 */
export function changeOfWait(
  stored: JobStep,
  wanted: readonly string[],
  passed: number,
): string | undefined {
  const { name, kind, event = name, events = [event], endedAt, until, order } = stored
  const hasSignal = endedAt !== undefined && (until === undefined || endedAt < until)
  if (kind !== 'event' || stored.failedAt !== undefined || hasSignal) return undefined
  if (order !== undefined && order <= passed) return undefined
  const unheard = wanted.filter(each => !events.includes(each))
  if (unheard.length === 0) return undefined
  const problem = `the stored wait ${name} is for ${events.join(' or ')}, and misses the signal`
  return `${problem} ${unheard.join(' or ')}; give the wait a new name, and list the old one in removedSteps`
}
