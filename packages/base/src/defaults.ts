// The option `defaults`: the one table of the settings that it fills in. Other code reads those
// settings, and never the option. docs/reference/defaults.md has the same rows.

/** The release whose defaults a program opts in to. Later releases do not change what it means. */
export type Defaults = '0.7' | '0.8'

/** Oldest first. Each includes the defaults of those before it. */
export const defaultsReleases: readonly Defaults[] = ['0.7', '0.8']

interface Row<T> {
  /** The value without the option. */
  readonly before: T
  readonly '0.7': T
  readonly '0.8': T
}

function row<T>(before: T, better: T, since: Defaults = '0.7'): Row<T> {
  return { before, '0.7': since === '0.7' ? better : before, '0.8': better }
}

const table = {
  // Queues.
  /** Only a process with a worker replaces or removes what such a process has declared. */
  workersOwnDeclarations: row(false, true),
  /** `readOutput` also restores the types that have a form in JSON, such as Date. */
  sendsAllOutputTypes: row(false, true),
  /** In ms, also for topics: how long a call waits for the cluster to store what it sends. */
  sendTimeout: row<number | false>(false, 15_000, '0.8'),

  // Steps.
  replay: row<'exact' | undefined>(undefined, 'exact'),
  /** A `TypeError` or the like outside steps, or an undo that the code lacks, holds the job. */
  holdsProgrammingErrors: row(false, true),
  /** A new step that may be a finished one under another name holds the job. */
  holdsRenamedSteps: row(false, true),
  /** A wait for a signal that the stored wait does not listen to holds the job. */
  holdsChangedWaits: row(false, true, '0.8'),
  /** `checkDeploy` fails for work in a queue that is neither in the build nor declared. */
  checksAllQueues: row(false, true, '0.8'),
  /** The function of a step gets its context even if it declares no parameter. */
  alwaysPassesContext: row(false, true),

  // Subscriptions.
  /** Below its feature level, `subscribe` resolves and its events wait. */
  subscribeWaitsForLevel: row(false, true),
  /** In ms, also for queues: how long a job that a schema rejects waits for another build. */
  schemaWait: row<number | false>(false, 3_600_000),
  deliverLate: row(false, true),
  /** About five hours in all. */
  subscriptionRetries: row<{ attempts?: number; backoff?: object }>(
    {},
    { attempts: 30, backoff: { type: 'exponential', delay: 1_000, maxDelay: 900_000 } },
  ),

  // Producers and consumers.
  /** An invalid `size`, `maxWait` or rebalance hook throws. 0.7.0 ignored those names. */
  refusesInvalidOptions: row(false, true, '0.8'),
  /** A seek is discarded once the member has joined its group without that partition. */
  seeksExpire: row(false, true, '0.8'),
  /** Records without a key change partition in light traffic too. */
  spreadsKeylessRecords: row(false, true, '0.8'),
  /** In a classic group. Members learn of a rebalance from it, while moving partitions wait. */
  heartbeatIntervalMs: row(3_000, 500, '0.8'),
  /** Keeps that short interval from turning every brief delay into a warning. */
  minHeartbeatStallMs: row(0, 9_000, '0.8'),
  /** The factor by which a partition's fetches may grow while its handler waits for them. */
  maxFetchGrowth: row(1, 8, '0.8'),
  /** How often producers and consumers check for new partitions and topics. */
  topicRefreshMs: row(300_000, 5_000, '0.8'),

  // Starting and stopping.
  /** Listening sockets, signal listeners and the time between signals decide what a broker does. */
  infersLifecycle: row(true, false),
  /** The broker of `startBroker` shuts its process down on a signal. */
  handleSignals: row(false, true),
  /** A shutdown ends upgraded connections once requests and jobs are done. */
  endsWebSockets: row(false, true, '0.8'),
  /** Data that was left behind has an exit code of its own. */
  hasDataExitCode: row(false, true),
  /** A process exits if its data directory is gone, or its broker cannot be restarted. */
  exitsWhenLost: row(false, true),
  /** An empty variable for the directory is an error, and so is `.klamm-dev` in any test. */
  refusesDoubtfulDirectory: row(false, true),
}

export type DefaultSettings = { readonly [Name in keyof typeof table]: (typeof table)[Name]['0.7'] }

export function defaultSettings(defaults: Defaults | undefined): DefaultSettings {
  const values = Object.entries(table).map(([name, each]) => [name, each[defaults ?? 'before']])
  return Object.fromEntries(values)
}
