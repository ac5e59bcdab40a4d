// Runs a simulation many times, each time with a different seed.

import { ConfigError, checkOptions, messageOf } from '@klamm/base/env'
import { checkedDurationMs } from '@klamm/cluster/internal/faults/movable-clock'
import { checkedConfig, unknownName } from '@klamm/node/config/config-names'
import { InconclusiveError } from '../inconclusive-error.ts'
import { Aim } from './aim.ts'
import { coverageOf, type Outcome, shrunk, storyOf } from './explain.ts'
import { type FaultKind, faultKinds } from './faults.ts'
import { Gaps } from './gaps.ts'
import { RealLocks } from './real-locks.ts'
import { Simulation } from './simulation.ts'

/** Options of `simulate`. */
export interface SimulationOptions {
  /** The number of runs, with seeds counting from `firstSeed`. Default: 10. */
  readonly seeds?: number
  /** Default: 1. */
  readonly firstSeed?: number
  /** Runs only this seed. To reproduce a failure, also pass the `replay` of its message. */
  readonly seed?: number
  /** With `seed`: injects only these faults, as the message of a failure lists them. */
  readonly replay?: string
  /** With false, faults come only at random times, and `real` takes no time. Default: true. */
  readonly aim?: boolean
  /**
   * Whether some `real` calls of programs reject, before or after their work. The error has the
   * code `ECONNRESET`, unless a function creates it. Default: true, except with `faults: []` or
   * `aim: false`.
   */
  readonly failReal?: boolean | (() => Error)
  /** The gaps that must not prevent a pass, by the names in the message of an InconclusiveError. */
  readonly acceptGaps?: readonly string[]
  /**
   * Declares that a transaction or lock spans several `real` calls. Faults then strike only before
   * and after a handler's calls, and a call may wait for another. Default: false.
   */
  readonly locks?: boolean
  /**
   * Fails the run if a `real` call takes this long in real time, in ms or as a duration. Default:
   * `1m` with `locks`, or once a fault may have left a lock behind; otherwise none.
   */
  readonly realTimeout?: number | string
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

const faultIds = /^((broker|(client|crash)\.\d+|(kill|pause|delay|fail)\.\w+\.\w+)\.\d+( |$))*$/
const unrepeatable = 'The run ended differently when it was repeated. Does each run reset its data?'

/** The latest failure of each body, for programs that pass its seed back without `replay`. */
const failures = new WeakMap<object, Record<string, readonly string[]>>()

/**
 * Runs `body` once per seed, each in its own simulated world with virtual time. The same seed gives
 * the same run: in `body` and its programs, Node's timers, clocks and random numbers are simulated.
 * Rejects at the first failing run, with the error as the cause. The message has its seed and the
 * fewest faults that cause it, which `body` runs again to find. Rejects with InconclusiveError
 * if no fault has struck a handler, or a run ended too early. A pass prints what it has covered.
 */
export async function simulate(
  options: SimulationOptions,
  body: (simulation: Simulation) => Promise<void>,
): Promise<void> {
  checkOptions('simulate', options)
  const { seeds = 10, seed, brokers = 3, config = {}, faults, limit = '10m' } = options
  const { firstSeed = 1, replay, acceptGaps = [] } = options
  const { realTimeout = options.locks ? '1m' : undefined } = options
  const isAimed = options.aim !== false && (faults?.length !== 0 || Boolean(options.failReal))
  const { failReal = isAimed } = options
  checkValues(options, isAimed)
  const settings = {
    brokerCount: brokers,
    config: checkedConfig(config),
    faults,
    limitMs: checkedDurationMs(limit),
  }
  const aim = new Aim()
  const timeoutMs = realTimeout === undefined ? undefined : checkedDurationMs(realTimeout)
  const locks = new RealLocks(options.locks, timeoutMs)
  const realError = failReal === true ? connectionReset : failReal || undefined
  const gaps = new Gaps()
  let hasPrograms = false
  for (let current = seed ?? firstSeed; current <= (seed ?? firstSeed + seeds - 1); current++) {
    const attempt = async (ids: readonly string[] | undefined): Promise<Outcome> => {
      const world = new Simulation({ ...settings, seed: current })
      const run = world.follow(aim, ids, isAimed, { locks, realError })
      try {
        return await world.run(body).then(() => ({ run }))
      } catch (cause) {
        const message = messageOf(cause)
        if (world.stuckCall)
          return { run, cause, message: `${message}\n${world.stuckCall}`, isStuck: true }
        return { run, cause, message }
      }
    }
    const key = JSON.stringify([current, settings, config])
    const ids = replay?.split(' ') ?? (seed === undefined ? undefined : failures.get(body)?.[key])
    aim.plan(current)
    const outcome = await attempt(ids)
    const { injected, programCount } = outcome.run
    if (outcome.message !== undefined) {
      const least =
        programCount > 0 && !ids && !outcome.isStuck ? await shrunk(outcome, attempt) : outcome
      const { run, cause, message } = least ?? outcome
      if (programCount > 0) failures.set(body, { [key]: run.injected })
      const parts = [message, programCount > 0 && storyOf(run, current), !least && unrepeatable]
      throw new Error(`with seed: ${current}: ${parts.filter(Boolean).join('\n\n')}`, { cause })
    }
    aim.counts.faults += injected.length
    hasPrograms ||= programCount > 0
    gaps.add(outcome.run)
  }
  // Without aimed faults, or with a list of them, the caller has chosen what is tested.
  const isSearch = isAimed && replay === undefined && (hasPrograms || seed === undefined)
  const open = isSearch ? gaps.describe(aim, acceptGaps) : []
  if (open.length > 0) throw new InconclusiveError([...open, coverageOf(aim)].join('\n'))
  if (hasPrograms) console.log(`simulate passed. ${coverageOf(aim)}`)
}

function checkValues(options: SimulationOptions, isAimed: boolean): void {
  const { seeds = 1, seed, firstSeed = 1, brokers = 1, faults, replay } = options
  const { failReal = false, locks = false } = options
  if (replay !== undefined && !(typeof replay === 'string' && faultIds.test(replay)))
    throw new ConfigError(`replay must be the text from the message of a failure, got ${replay}`)
  if (replay !== undefined && (seed === undefined || !isAimed))
    throw new ConfigError('replay needs the seed and the other options of the run that failed')
  for (const [name, value] of Object.entries({ seeds, seed: seed ?? 1, firstSeed, brokers })) {
    if (!(Number.isSafeInteger(value) && value >= 1)) {
      throw new ConfigError(`${name} must be a positive integer, got ${value}`)
    }
  }
  for (const kind of faults ?? []) {
    if (!faultKinds.includes(kind))
      throw new ConfigError(`faults: ${unknownName(kind, faultKinds)}`)
  }
  if (typeof failReal !== 'boolean' && typeof failReal !== 'function')
    throw new ConfigError(`failReal must be a boolean or a function, got ${failReal}`)
  if (failReal && !isAimed) throw new ConfigError('failReal cannot be combined with aim: false')
  const { acceptGaps = [] } = options
  if (!Array.isArray(acceptGaps) || acceptGaps.some(name => typeof name !== 'string'))
    throw new ConfigError(`acceptGaps must be an array of strings, got ${acceptGaps}`)
  if (typeof locks !== 'boolean') throw new ConfigError(`locks must be a boolean, got ${locks}`)
}

function connectionReset(): Error {
  return Object.assign(new Error('simulate has failed this real() call'), { code: 'ECONNRESET' })
}
