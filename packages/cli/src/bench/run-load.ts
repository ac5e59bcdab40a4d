// Generates one thread's load in three phases: warm-up, measurement, and waiting for the records
// still in flight.

import type { Clock } from '@klamm/base/env'
import type { Kafka } from '@klamm/client'
import type { Ledger } from './ledger.ts'
import { Meter } from './meter.ts'
import type { Interval, LoadSettings } from './settings.ts'
import { type Load, workloads } from './workloads.ts'

export interface LoadHost {
  readonly kafka: Kafka
  readonly clock: Clock
  /** Aborting this signal ends the run early. */
  readonly signal: AbortSignal
  /** Accounts for the records if the settings have `isTracked`. */
  readonly ledger?: Ledger
  /** Called when the clients are connected. The load starts when the returned promise resolves. */
  ready(): Promise<void>
  onInterval(interval: Interval): void
}

const intervalMs = 1_000
/** How long an interrupted run waits for its records in flight. */
const interruptedDrainMs = 500
const drainPollMs = 10

/**
 * Rejects if the load cannot start or a client fails permanently. Errors that affect individual
 * records are only counted.
 */
export async function runLoad(settings: LoadSettings, host: LoadHost): Promise<void> {
  const { kafka, clock } = host
  const ledger = settings.isTracked ? host.ledger : undefined
  const failure = new AbortController()
  const signal = AbortSignal.any([host.signal, failure.signal])
  const meter = new Meter()
  await using stack = new AsyncDisposableStack()
  const fail = (error: unknown): void => failure.abort(error)
  const context = { kafka, clock, settings, meter, ledger, stack, signal, fail }
  const load = await workloads[settings.workload](context).catch((error: unknown) => {
    if (!signal.aborted) throw error
  })
  if (load !== undefined) await host.ready()
  if (load !== undefined && !signal.aborted)
    await measure(load, meter, settings, { ...host, signal })
  failure.signal.throwIfAborted()
}

async function measure(
  load: Load,
  meter: Meter,
  { warmUpMs, durationMs, timeoutMs, workload, mayCompact }: LoadSettings,
  { clock, signal, onInterval }: LoadHost,
): Promise<void> {
  const startMs = clock.monotonicMs()
  const elapsedMs = (): number => clock.monotonicMs() - startMs
  let [endMs, takenMs] = [0, 0]
  const take = (phase: Interval['phase']): void => {
    const lengthMs = elapsedMs() - takenMs
    takenMs += lengthMs
    onInterval(meter.take({ phase, endMs, lengthMs }))
  }
  load.start()
  while (endMs < warmUpMs + durationMs && !signal.aborted) {
    const isWarm = endMs >= warmUpMs
    endMs = Math.min(endMs + intervalMs, isWarm ? warmUpMs + durationMs : warmUpMs)
    // `sleep` rejects only when the signal aborts.
    await clock.sleep(endMs - elapsedMs(), signal).catch(() => {})
    take(isWarm ? 'measured' : 'warm-up')
  }
  load.stop()
  const limitMs = (): number => takenMs + (signal.aborted ? interruptedDrainMs : timeoutMs)
  while (!load.isIdle && elapsedMs() < limitMs()) await clock.sleep(drainPollMs)
  const late = `still incomplete ${timeoutMs / 1_000} s after the end of the run (see --timeout)`
  const hint =
    workload === 'latency' && mayCompact
      ? '; compaction may have deleted it before it was read'
      : ''
  load.abandon(signal.aborted ? undefined : `${late}${hint}`)
  take('drain')
}
