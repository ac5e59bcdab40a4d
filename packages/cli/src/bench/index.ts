// The load generator without threads and flags, for the repository's own benchmarks.

export { runLoad } from './run-load.ts'
export type { LoadSettings } from './settings.ts'
export { Totals } from './totals.ts'
