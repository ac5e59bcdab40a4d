// Metrics of a broker's memory budget.

import { counter, gauge, type Metrics } from './metric.ts'

export const memoryMetrics: Metrics = {
  klamm_memory_budget_bytes: gauge(
    'The memory budget of the broker',
    ({ memory }) => memory.budgetBytes,
  ),
  klamm_memory_refusals_total: counter(
    'Requests refused to stay within the memory budget, by limit',
    ({ memory }) =>
      Object.entries(memory.refusals).map(([limit, value]) => ({ labels: { limit }, value })),
  ),
}
