// Runs the rounds of a benchmark. Each has its own threads, its own topic or queues and, with
// --cluster, its own cluster, so that the rounds differ as much as separate runs do.

import { randomBytes } from 'node:crypto'
import { ConfigError } from '@klamm/base/env'
import { type Admin, Kafka } from '@klamm/client'
import type { Cluster } from '@klamm/cluster'
import { type ConnectionOptions, clientOptionsOf } from '../options.ts'
import { type BenchOptions, threadSettings } from './bench-options.ts'
import { clusterConfigOf } from './cluster-config.ts'
import { type FaultEvent, FaultSchedule } from './fault-schedule.ts'
import { Ledger, type Loss, lossOf } from './ledger.ts'
import { checkLoss } from './loss-check.ts'
import { type ProgressLine, progressLine } from './progress-line.ts'
import type { Interval, LoadSettings } from './settings.ts'
import { type Target, Targets } from './target.ts'
import { runInThreads } from './threads.ts'
import { type BenchResult, Totals } from './totals.ts'

export interface Connected {
  readonly kafka: Kafka
  readonly admin: Admin
  readonly connection: ConnectionOptions
}

/** The measurements of all rounds. */
export class Measurement {
  /** Its timeline has the rounds one after the other. */
  readonly totals: Totals
  /** Without a round that ended during its warm-up. */
  readonly rounds: BenchResult[] = []
  readonly faults: FaultEvent[] = []
  readonly losses: Loss[] = []
  /** Undefined if no round has got as far as its topic or queues. */
  target: Target | undefined
  /** The highest share of its time that a load thread was busy. */
  loadThreadUtilization = 0
  /** The error that ended the run early. */
  failure: unknown

  constructor(threads: number) {
    this.totals = new Totals(threads)
  }
}

interface Round {
  readonly options: BenchOptions
  readonly index: number
  readonly measurement: Measurement
  readonly progress: ProgressLine
}

/** Longer than a restart with an election, and than the lock of a job whose worker has gone. */
const minPatienceMs = 60_000

export class Rounds {
  readonly #given: Connected | undefined
  readonly #timeout: number
  readonly #signal: AbortSignal
  /** The cluster and the topic or queues of the latest round. */
  #stack = new AsyncDisposableStack()
  #isClean = true

  /** `given` is undefined with --cluster. `timeout` is in seconds. */
  constructor(given: Connected | undefined, timeout: number, signal: AbortSignal) {
    this.#given = given
    this.#timeout = timeout
    this.#signal = signal
  }

  /** The last round is left for `cleanUp`, so that its result does not wait for a slow deletion. */
  async measure(options: BenchOptions): Promise<Measurement> {
    const measurement = new Measurement(options.threads)
    for (let index = 0; index < options.rounds; index++) {
      await this.cleanUp()
      if (this.#signal.aborted || measurement.failure !== undefined) break
      const progress = progressLine(options, index)
      try {
        await this.#run({ options, index, measurement, progress })
      } catch (error) {
        // Ctrl-C also reaches the broker processes, and ends those that are still starting.
        if (!this.#signal.aborted) measurement.failure = error
      }
      progress.clear()
      if (measurement.failure !== undefined) break
    }
    return measurement
  }

  /** Resolves with false if any round has left a topic or queue behind. */
  async cleanUp(): Promise<boolean> {
    await this.#stack.disposeAsync()
    this.#stack = new AsyncDisposableStack()
    return this.#isClean
  }

  async #run(round: Round): Promise<void> {
    const { options, index, measurement, progress } = round
    const { kafka, admin, connection, cluster } = await this.#connect(options)
    const id = randomBytes(6).toString('hex')
    const targets = new Targets(kafka, admin, id)
    this.#stack.defer(async () => {
      if (cluster !== undefined) await targets.close()
      else if (!(await targets.remove())) this.#isClean = false
    })
    const target = await targets.open(options)
    measurement.target = target
    const timeoutMs = this.#timeout * 1_000
    const loads = threadSettings(options, { ...target, id, timeoutMs })
    const { fault: faults, warmUp: warmUpMs } = options
    const offsetMs = index * (warmUpMs + options.duration)
    const failed = new AbortController()
    const onFailure = (error: unknown): void => failed.abort(error)
    const schedule =
      cluster && faults.length > 0
        ? new FaultSchedule({ cluster, faults, ...target, warmUpMs, offsetMs, onFailure })
        : undefined
    const totals = new Totals(options.threads)
    const { failure, reports } = await runInThreads(connection, withReplay(loads, target), {
      signal: AbortSignal.any([this.#signal, failed.signal]),
      onStart: () => schedule?.start(),
      onInterval: interval => record(round, totals, interval, offsetMs),
    })
    const result = totals.result()
    if (result.seconds > 0) measurement.rounds.push(result)
    const busy = loads.map((_, i) => reports[i]?.utilization ?? 0)
    measurement.loadThreadUtilization = Math.max(measurement.loadThreadUtilization, ...busy)
    measurement.failure = failure ?? failed.signal.reason
    if (schedule !== undefined) {
      progress.note('checking for lost records')
      const healed = schedule.end()
      // The check may end before the healing fails.
      healed.catch(() => {})
      measurement.faults.push(...schedule.events)
      const threads = loads.map((settings, i) => ({
        settings,
        ledger: new Ledger(reports[i]?.ledger),
      }))
      const patienceMs = Math.max(timeoutMs, minPatienceMs)
      measurement.losses.push(
        reports.includes(undefined) || result.seconds === 0
          ? lossOf([], 'the run ended before the check')
          : await checkLoss({ kafka, threads, healed, patienceMs, signal: this.#signal }),
      )
    }
    const crash = cluster?.failures[0]
    if (crash !== undefined && !this.#signal.aborted)
      measurement.failure ??= new ConfigError(`a temporary broker crashed: ${crash.message}`)
  }

  async #connect(options: BenchOptions): Promise<Connected & { readonly cluster?: Cluster }> {
    if (this.#given !== undefined) return this.#given
    const { cluster: brokers = 1, durability = 'fsync' } = options
    const settings = {
      brokers,
      durability,
      config: clusterConfigOf(brokers, options.clusterConfig),
    }
    const { startTemporaryCluster } = await import('./temporary-cluster.ts')
    const cluster = await startTemporaryCluster(settings, this.#stack, this.#signal)
    const connection = { brokers: cluster.bootstrapServers.join(), timeout: this.#timeout }
    const kafka = new Kafka(await clientOptionsOf(connection))
    return { kafka, admin: this.#stack.use(kafka.admin()), connection, cluster }
  }
}

/** The replay has its own thread, so that decoding its records does not count as latency. */
function withReplay(loads: readonly LoadSettings[], { replayed }: Target): readonly LoadSettings[] {
  if (replayed === undefined) return loads
  return [...loads, { ...(loads[0] as LoadSettings), ...replayed, workload: 'replay' }]
}

function record(round: Round, totals: Totals, interval: Interval, offsetMs: number): void {
  const point = totals.add(interval)
  if (point !== undefined) round.progress.show(point)
  // After an interrupted warm-up, the records in flight belong to no measurement.
  const isOfLoad = interval.replay === undefined
  if (isOfLoad && interval.phase === 'drain' && !totals.hasMeasured && round.index > 0) return
  round.measurement.totals.add({ ...interval, endMs: offsetMs + interval.endMs })
}
