// The third verdict of the testing tools, beside a pass and a failure.

import { ConfigError } from '@klamm/base/env'

/**
 * `findBugs`, `simulate`, `checkHandler` or `checkDeploy` has found no bug, but has not tested
 * enough for a pass. The message names each gap, and says how to close or accept it.
 */
export class InconclusiveError<Report = unknown> extends ConfigError {
  override readonly name = 'InconclusiveError'
  /** The fault of `findBugs` after which something came late, as `only` takes it. */
  readonly fault: string | undefined
  /** It may quote users' data, so it is not printed with the error. */
  readonly #report: Report | undefined

  constructor(why: string, known: { report?: Report; fault?: string } = {}) {
    super(`inconclusive: ${why}`)
    this.#report = known.report
    this.fault = known.fault
  }

  /** The `FindBugsReport` or `DeployReport`, if the check came to its end. */
  get report(): Report | undefined {
    return this.#report
  }
}
