// The client's interface to time, randomness, the network and logging. By default it uses Node's
// implementations. The simulator supplies its own, so that the same client runs in virtual time.

import type { Random } from '@klamm/base'
import type { Clock, Logger, Network, ProcessInfo, Secrets } from '@klamm/base/env'
import type { ClientProbe } from './simulation-link.ts'

/** The clock, randomness, network and logger of a client. The simulator supplies its own. */
export interface ClientEnv {
  readonly clock: Clock
  readonly random: Random
  /** Cryptographic functions for SASL authentication. */
  readonly secrets: Secrets
  readonly network: Network
  readonly log: Logger
  /** @private Undefined if it is unknown; each opening of a queue then counts as the latest. */
  readonly process?: ProcessInfo | undefined
  /** @private Disposes of `rest` once `target` has been collected. A simulation has none. */
  readonly weakReference?:
    | (<T extends object>(target: T, rest: AsyncDisposable) => { deref(): T | undefined })
    | undefined
  /** @private The id of the broker that may end with this process; -1 if there is none yet. */
  readonly localBrokerId?: (() => number) | undefined
  /** @private Names this process, if no other can run that broker until its workers have ended. */
  readonly brokerOwnerId?: (() => string | undefined) | undefined
  /**
   * @private Whether that broker has lost touch with its cluster. Set only if it has its own
   * thread, so that no handler can silence it.
   */
  readonly isBrokerCutOff?: (() => boolean) | undefined
  /** @private Set in a program of `simulate`. */
  readonly probe?: ClientProbe | undefined
  /** @private For `startBroker`: what its instance waits for, until it has been ready once. */
  readonly startProblem?: (() => Promise<string | undefined>) | undefined
}
