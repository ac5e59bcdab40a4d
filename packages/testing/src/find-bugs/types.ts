// The public types of `findBugs`.

import type { TestCluster, TestClusterSpec } from '../test-cluster/test-cluster.ts'

/** Options of `findBugs`. `topics`, `config` and the like are those of its test cluster. */
export interface FindBugsOptions
  extends Pick<
    TestClusterSpec,
    'topics' | 'config' | 'schemaRegistry' | 'zones' | 'brokersPerZone' | 'logLevel'
  > {
  /**
   * Starts the service: a line for the shell, or a program and its arguments. The service must
   * stay in the foreground, and connect to `KAFKA_BROKERS`, `KAFKA_BROKER` or `relayPorts`.
   */
  readonly command: string | readonly string[]
  /**
   * Gives the service work. `id` has nine digits, and is new in each run. If this throws after a
   * fault, it is called again with the same id, as by a caller that retries.
   */
  readonly act: (id: string, cluster: TestCluster) => unknown
  /** Throws or returns false unless the result for `id` is right. It is called repeatedly. */
  readonly check: (id: string, cluster: TestCluster) => unknown
  /**
   * The variables in which the service expects addresses: a URL, a connection string, `host:port`,
   * or a pair such as `DB_HOST` and `DB_PORT`. The service gets the address of a relay instead.
   */
  readonly dependencies?: Readonly<Record<string, string | undefined>> | undefined
  /**
   * Fixed ports for relays, for a service whose addresses cannot be set: `{ Kafka: 9092 }`, or by
   * the variable of a dependency. `Kafka` may have one for each broker. It needs `instances: 1`.
   */
  readonly relayPorts?: Readonly<Record<string, number | readonly number[]>> | undefined
  /** The hosts other than this machine on which a dependency may be. */
  readonly allowHosts?: readonly string[] | undefined
  /** Variables for the service, in addition to those of this process. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined
  /** The service's working directory. Default: that of this process. */
  readonly cwd?: string | undefined
  /** With 2, instances are also frozen. Each has its number in `KLAMM_INSTANCE`. Default: 1. */
  readonly instances?: number | undefined
  /** Text that the service prints once it takes work. Consumers and workers need none. */
  readonly ready?: string | RegExp | undefined
  /** Tries only this fault or pair, as a report names it. */
  readonly only?: string | undefined
  /**
   * Omits the faults whose names contain one of these, such as `lose:` or `POST /mail`. The name of
   * a gap accepts that gap.
   */
  readonly skip?: readonly string[] | undefined
  /** How long to try pairs of faults after all single ones, in ms. Default: 30 s. */
  readonly pairsForMs?: number | undefined
  /** How long to wait for a result while the service does nothing new, in ms. Default: 15 s. */
  readonly timeoutMs?: number | undefined
  /**
   * How long after a fault `check` may still fail, once the service is idle and has acknowledged
   * all its work, in ms. A short time reports a bug sooner. Default: `timeoutMs`, plus the time of
   * 20 polls if the service polls.
   */
  readonly lateResultMs?: number | undefined
  /**
   * The limit for a start of the service, and for `act` and `check`, in ms. Default: 60 s, and for
   * a restart at least three times the first start.
   */
  readonly startTimeoutMs?: number | undefined
  /** Receives the progress, and the summary of a pass. Default: standard error. */
  readonly log?: ((line: string) => void) | undefined
  /** Ends the search, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** What a search without a failure has covered. Faults have the names that `only` takes. */
export interface FindBugsReport {
  /** The faults and pairs that were injected, and after which `check` passed. */
  readonly covered: readonly string[]
  /** Those whose request did not come again. */
  readonly notReached: readonly string[]
  /** How many pairs `pairsForMs` left no time for. */
  readonly pairsLeft: number
  /** What the search could not test, each with what to change. A pass has none. */
  readonly gaps?: readonly string[]
  /** The gaps that `skip` has accepted, and the other limits of the search. */
  readonly warnings: readonly string[]
}

/** A failure that `findBugs` has caused. */
export interface FoundBug {
  /** The value for `only`. */
  readonly fault: string
  /**
   * `unfinished`: the service still had work when the time was up. Otherwise `missing` if `check`
   * failed just as it does for an id without work, and `wrong` if it failed in another way.
   */
  readonly outcome: 'wrong' | 'missing' | 'unfinished'
  /** What the service received and sent, and what was done to it, in order. */
  readonly events: readonly string[]
  /** The runs with faults, up to and including the first that failed. */
  readonly runs: number
  /** How often the fault was injected again. */
  readonly repeats: number
  /** How many of the repeats failed too. */
  readonly recurred: number
  /** The last 64 KiB that the service printed in the run, without passwords. */
  readonly output: string
}

/** `findBugs` has found a bug. The message is the whole report. */
export class BugFoundError extends Error {
  override readonly name = 'BugFoundError'
  readonly #bug: FoundBug

  constructor(message: string, bug: FoundBug) {
    super(message)
    this.#bug = bug
  }

  /** The report as data. */
  get bug(): FoundBug {
    return this.#bug
  }
}
