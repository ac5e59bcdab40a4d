// Runs loads on one cluster: the first until its throughput is flat, later ones for a fixed time.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Load } from './loads.ts'
import type { Measurement, WarmUp } from './metrics.ts'
import {
  flatSteps,
  growth,
  perSecond,
  type Sample,
  type Timing,
  warmUpState,
} from './steady-state.ts'
import type { RunningCluster } from './systems/running.ts'

/** The measured interval of a load with a fixed time. */
export const fixedSteps = 3

export class Session {
  readonly cluster: RunningCluster
  readonly timing: Timing
  /** From spawning the brokers to the first acknowledged record. */
  readonly startSeconds: number
  /** Undefined while the cluster is cold. */
  warmUp: WarmUp | undefined

  constructor(cluster: RunningCluster, timing: Timing, startSeconds: number) {
    this.cluster = cluster
    this.timing = timing
    this.startSeconds = startSeconds
  }

  /** Warms up the cluster with the load, and resolves with the samples that follow. */
  async steady(load: Load): Promise<Sample[]> {
    if (this.warmUp !== undefined) return this.fixed(load, this.timing.loadWarmUpSteps)
    const samples = await this.#sample(load, all => warmUpState(all, this.timing) !== 'warming')
    const measured = samples.slice(-flatSteps - 1)
    const mbPerSecond = (of: readonly Sample[]): number => (perSecond(of) * load.recordBytes) / 1e6
    this.warmUp = {
      seconds: growth(samples.slice(0, -flatSteps), 'ms') / 1_000,
      isFlat: warmUpState(samples, this.timing) === 'flat',
      coldMbPerSecond: mbPerSecond(samples.slice(0, flatSteps + 1)),
      warmMbPerSecond: mbPerSecond(measured),
      diskMb: this.cluster.diskMb,
    }
    return measured
  }

  /** Resolves with the samples of the measured interval, which follows `settleSteps`. */
  async fixed(load: Load, settleSteps: number): Promise<Sample[]> {
    const samples = await this.#sample(load, all => all.length > settleSteps + fixedSteps)
    return samples.slice(settleSteps)
  }

  /** Runs the load until it has reached `records`, and measures nothing. */
  async store(load: Load, records: number): Promise<void> {
    await this.#sample(load, all => (all.at(-1)?.records ?? 0) >= records)
  }

  /** The first sample is taken when the load has begun. */
  async #sample(load: Load, isDone: (samples: readonly Sample[]) => boolean): Promise<Sample[]> {
    const { cluster } = this
    const { signal } = cluster
    await using stack = new AsyncDisposableStack()
    const progress = await load.start(cluster, stack)
    while ((await progress()).records === 0) await sleep(100, undefined, { signal })
    const samples: Sample[] = []
    for (let dueMs = performance.now(); !isDone(samples); dueMs += this.timing.stepMs) {
      await sleep(Math.max(0, dueMs - performance.now()), undefined, { signal })
      const { records, ms } = await progress()
      cluster.check()
      samples.push({ records, ms, cpuSeconds: cluster.cpuSeconds, memoryMb: cluster.memoryMb })
    }
    return samples
  }
}

export function perByte(samples: readonly Sample[], { recordBytes }: Load): Measurement {
  return {
    'MB/s': (perSecond(samples) * recordBytes) / 1e6,
    'CPU s/GB': (1e9 * cpuSecondsPerRecord(samples)) / recordBytes,
    'MB under load': Math.max(...samples.map(({ memoryMb }) => memoryMb)),
  }
}

/** For a load with one record per request. */
export function perRequest(samples: readonly Sample[]): Measurement {
  return { 'requests/s': perSecond(samples), 'CPU µs/request': 1e6 * cpuSecondsPerRecord(samples) }
}

function cpuSecondsPerRecord(samples: readonly Sample[]): number {
  const records = growth(samples, 'records')
  if (records === 0) throw new Error('the load made no progress in the measured interval')
  return growth(samples, 'cpuSeconds') / records
}
