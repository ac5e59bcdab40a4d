// The differences that restore what an even earlier release did.

import type { Case } from './cases.ts'

/**
 * Under the legacy replay rules, 0.6.0 leaves a handler hanging in the run for its undos. As in
 * 0.5.0, the handler now goes on to its `catch` and `finally` blocks. It must still see all that it
 * saw, the job must end the same, and no further step or undo may run.
 */
const restOfUndoRun =
  /^\+ undoing: (begin|resolved|rejected|joined|write|threw|returned|catch|finally)\b/

/** `change` is a line of `changesOf`. */
export function isAllowed(release: string, { replay }: Case, change: string): boolean {
  return release === '0.6.0' && replay === undefined && restOfUndoRun.test(change)
}
