// Injects the faults of a round at their times, and heals them.

import { once } from 'node:events'
import { nodeClock } from '@klamm/base/node'
import type { Cluster, Fault } from '@klamm/cluster'
import type { FaultSpec } from './fault-spec.ts'

/** A fault that was injected. Its times are on the axis of the result's timeline. */
export interface FaultEvent {
  readonly kind: FaultSpec['kind']
  readonly brokerIds: readonly number[]
  readonly seconds: number
  /** When the healing began. Undefined if the fault lasted until the end of the round. */
  healedSeconds?: number
}

type Heal = () => Promise<void>

interface Broker {
  readonly cluster: Cluster
  readonly brokerId: number
}

const healOf = async (injected: Promise<Fault>): Promise<Heal> => (await injected).heal

const injectors: Record<FaultSpec['kind'], (broker: Broker, delayMs: number) => Promise<Heal>> = {
  async kill({ cluster, brokerId }) {
    await cluster.kill(brokerId)
    return () => cluster.restart(brokerId)
  },
  async stop({ cluster, brokerId }) {
    await cluster.stop(brokerId)
    return () => cluster.restart(brokerId)
  },
  async pause({ cluster, brokerId }) {
    cluster.pause(brokerId)
    return async () => cluster.resume(brokerId)
  },
  isolate: ({ cluster, brokerId }) => healOf(cluster.faults.isolate(brokerId)),
  'hang-disk': ({ cluster, brokerId }) => healOf(cluster.faults.hangDisk({ brokerId })),
  'fill-disk': ({ cluster, brokerId }) => healOf(cluster.faults.fillDisk({ brokerId })),
  'slow-disk': ({ cluster, brokerId }, delayMs) =>
    healOf(cluster.faults.slowDisk({ brokerId, delayMs })),
  'slow-network': ({ cluster, brokerId }, delayMs) =>
    healOf(cluster.faults.slow({ brokerId, delayMs })),
}

export interface ScheduleOptions {
  readonly cluster: Cluster
  readonly faults: readonly FaultSpec[]
  readonly leaderId: number
  readonly warmUpMs: number
  /** Where the round starts on the timeline. */
  readonly offsetMs: number
  /** Called if a fault cannot be injected: the round would not measure what it reports. */
  readonly onFailure: (error: unknown) => void
}

export class FaultSchedule {
  readonly events: FaultEvent[] = []
  readonly #options: ScheduleOptions
  readonly #ended = new AbortController()
  #lifetimes: Promise<void>[] = []

  constructor(options: ScheduleOptions) {
    this.#options = options
  }

  /** Call this when the warm-up starts. */
  start(): void {
    const startMs = nodeClock.monotonicMs()
    this.#lifetimes = this.#options.faults.map(fault => this.#run(fault, startMs))
    // `end` reports the errors.
    for (const lifetime of this.#lifetimes) lifetime.catch(() => {})
  }

  /** Injects no further fault, and resolves when all are healed and every broker is ready. */
  async end(): Promise<void> {
    this.#ended.abort()
    await Promise.all(this.#lifetimes)
    await this.#options.cluster.ready()
  }

  async #run({ kind, atMs, forMs, broker, delayMs }: FaultSpec, startMs: number): Promise<void> {
    const { cluster, leaderId, warmUpMs, offsetMs, onFailure } = this.#options
    const { signal } = this.#ended
    const seconds = (): number => Math.round(offsetMs + nodeClock.monotonicMs() - startMs) / 1_000
    // `sleep` rejects only when the signal aborts.
    const until = (ms: number): Promise<void> =>
      nodeClock.sleep(Math.max(0, startMs + ms - nodeClock.monotonicMs()), signal).catch(() => {})
    await until(warmUpMs + atMs)
    if (signal.aborted) return
    const brokerIds =
      broker === 'all' ? cluster.brokerIds : [broker === 'leader' ? leaderId : broker]
    const event: FaultEvent = { kind, brokerIds, seconds: seconds() }
    this.events.push(event)
    const injecting = brokerIds.map(brokerId => injectors[kind]({ cluster, brokerId }, delayMs))
    Promise.all(injecting).catch(onFailure)
    if (forMs !== undefined) await until(warmUpMs + atMs + forMs)
    else if (!signal.aborted) await once(signal, 'abort')
    if (!signal.aborted) event.healedSeconds = seconds()
    await Promise.all(injecting.map(async heal => (await heal)()))
  }
}
