// @klamm/testing/find-bugs: searches for the faults under which an unchanged service goes wrong.
// See docs/internals/design/testing.md#searching-for-bugs-in-a-service.

import type { FindBugsOptions, FindBugsReport } from './types.ts'

export { InconclusiveError } from '../inconclusive-error.ts'
export {
  BugFoundError,
  type FindBugsOptions,
  type FindBugsReport,
  type FoundBug,
} from './types.ts'

/**
 * Runs a service on a new test cluster, and injects a fault at each of its requests in turn.
 * Rejects with BugFoundError if `check` fails after one, and with InconclusiveError if it cannot
 * tell. Rejects with ConfigError if an option is invalid, or if the service does not start or fails
 * without a fault. It does not work on Windows.
 */
export async function findBugs(options: FindBugsOptions): Promise<FindBugsReport> {
  const { search } = await import('./search.ts')
  return await search(options)
}
