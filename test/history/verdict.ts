// Checks a history in one pass. If there are violations, a second pass builds their explanations.

import { HistoryChecker } from './checker.ts'
import type { HistoryEvent } from './event.ts'
import { Explanation } from './explanation.ts'
import type { RuleName } from './rules.ts'

export interface Verdict {
  readonly eventCount: number
  /** How often each rule was violated. */
  readonly counts: ReadonlyMap<RuleName, number>
  /** The first violation of each rule in each partition, with the operations involved. */
  readonly explanations: readonly string[]
}

type Events = Iterable<HistoryEvent> | AsyncIterable<HistoryEvent>

export async function verdictOf(history: () => Events): Promise<Verdict> {
  const checker = new HistoryChecker()
  let eventCount = 0
  for await (const event of history()) {
    checker.add(event)
    eventCount += 1
  }
  const { counts, examples } = checker.end()
  const explanations = examples.map(finding => new Explanation(finding))
  if (explanations.length > 0) {
    for await (const event of history()) for (const each of explanations) each.add(event)
  }
  return { eventCount, counts, explanations: explanations.map(String) }
}
