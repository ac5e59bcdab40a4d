// @klamm/console/inspect: the cluster queries that the console and the CLI share.

export type { ExplainKind, Explanation, Finding } from '../api/explain.ts'
export { explain } from '../explain/explain.ts'
export { defaultWindowMs, maxWindowMs, minWindowMs } from '../explain/limits.ts'
export {
  type AnyGroup,
  countWorkers,
  fetchEndOffsets,
  fetchPositions,
  findGroup,
  lagAt,
} from './groups.ts'
export { abortOpenTransaction } from './transactions.ts'
