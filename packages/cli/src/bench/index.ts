// Exports the load generator, without worker threads or command-line parsing, for use by this
// repository's own benchmarks.

export { runLoad } from './run-load.ts'
export type { LoadSettings } from './settings.ts'
export { Totals } from './totals.ts'
