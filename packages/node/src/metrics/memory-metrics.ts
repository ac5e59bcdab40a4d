// Metrics of a broker's memory budget.

import { type Metrics, perBroker } from './metric.ts'

export const memoryMetrics: Metrics = {
  klamm_memory_budget_bytes: perBroker('gauge', 'The memory budget of the broker', ({ memory }) => [
    { labels: {}, value: memory.budgetBytes },
  ]),
  klamm_memory_refusals_total: perBroker(
    'counter',
    'Requests refused to stay within the memory budget, by limit',
    ({ memory }) =>
      Object.entries(memory.refusals).map(([limit, value]) => ({
        labels: { limit },
        value,
      })),
  ),
}
