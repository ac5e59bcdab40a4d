// Runs a simulation many times, each time with a different seed.

import { ConfigError } from '@klamm/base/env'
import { checkedDurationMs } from '@klamm/cluster/internal/faults/movable-clock'
import { checkedConfig, unknownName } from '@klamm/node/config/config-names'
import { type FaultKind, faultKinds } from './faults.ts'
import { Simulation } from './simulation.ts'

/** Options of `simulate`. */
export interface SimulationOptions {
  /** The number of runs, with seeds counting from 1. Default: 10. */
  readonly seeds?: number
  /** Runs only this seed, to reproduce a failure. */
  readonly seed?: number
  /** The number of brokers. Default: 3. */
  readonly brokers?: number
  /** Broker configs by Kafka's names. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
  /**
   * The kinds of faults to inject into the brokers, and into the programs that are started with
   * `simulation.program()`. By default, each seed uses its own random mix of all kinds. An empty
   * list disables faults.
   */
  readonly faults?: readonly FaultKind[]
  /** The maximum simulated time of one run, in ms or as a duration. Default: `10m`. */
  readonly limit?: number | string
}

/**
 * Runs `body` once per seed, each in its own simulated world with virtual time. The same seed gives
 * the same run: in `body` and its programs, Node's timers, clocks and random numbers are simulated.
 * Rejects at the first failing run, with its seed in the message and the error as the cause.
 */
export async function simulate(
  options: SimulationOptions,
  body: (simulation: Simulation) => Promise<void>,
): Promise<void> {
  const { seeds = 10, seed, brokers = 3, config = {}, faults, limit = '10m' } = options
  for (const [name, value] of Object.entries({ seeds, seed: seed ?? 1, brokers })) {
    if (!(Number.isSafeInteger(value) && value >= 1)) {
      throw new ConfigError(`${name} must be a positive integer, got ${value}`)
    }
  }
  for (const kind of faults ?? []) {
    if (!faultKinds.includes(kind))
      throw new ConfigError(`faults: ${unknownName(kind, faultKinds)}`)
  }
  const run = {
    brokerCount: brokers,
    config: checkedConfig(config),
    faults,
    limitMs: checkedDurationMs(limit),
  }
  const [first, last] = seed === undefined ? [1, seeds] : [seed, seed]
  for (let current = first; current <= last; current++) {
    try {
      await new Simulation({ ...run, seed: current }).run(body)
    } catch (cause) {
      const message = cause instanceof Error ? cause.message : String(cause)
      throw new Error(`with seed: ${current}: ${message}`, { cause })
    }
  }
}
