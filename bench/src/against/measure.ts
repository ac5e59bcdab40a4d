// Runs the systems alternately, each on a new cluster and alone on the machine: three idle Kafka
// brokers use a fifth of a core.

import { setTimeout as sleep } from 'node:timers/promises'
import { roundsOf } from '../rounds.ts'
import { firstRecord } from './client.ts'
import type { Run } from './metrics.ts'
import { untilQuiet } from './quiet.ts'
import type { Row } from './rows.ts'
import { Session } from './session.ts'
import type { Timing } from './steady-state.ts'
import { RunningCluster } from './systems/running.ts'
import type { Shape, System } from './systems/system.ts'

export interface Plan {
  readonly systems: readonly System[]
  readonly rows: readonly Row[]
  readonly rounds: number
  /** A repetition that would end later, on the clock of `performance.now`, is skipped. */
  readonly endMs: number
  readonly timingOf: (system: System) => Timing
  readonly minPort: number
  /** Runs a round's systems at the same time, so that a change in the machine's speed hits all. */
  readonly isTogether?: boolean
  /** Receives the results. */
  readonly run: Run
}

/** A row that takes this much longer than the longest warm-up hangs, and fails. */
const hangMs = 180_000
const portsPerSystem = 100

export async function measureSystems(plan: Plan): Promise<void> {
  for (const [shape, rows] of Map.groupBy(plan.rows, row => row.shape)) {
    const systems = [...plan.systems, ...rows.flatMap(({ reference }) => reference ?? [])]
    // The first start after an installation has cold caches.
    if (plan.rows[0]?.name === 'start' && rows.includes(plan.rows[0])) {
      for (const system of systems) await startOnce(plan, system, shape)
    }
    const onOutOfTime = (round: number): void => {
      const names = rows.map(row => row.name).join(', ')
      console.error(`skipping round ${round + 1} of ${names}: it would exceed the time limit`)
    }
    const { rounds, endMs } = plan
    const schedule = { rounds, endMs, order: 'reverse', onOutOfTime } as const
    for (const { round, subjects } of roundsOf(systems, schedule)) {
      const run = async (system: System, minPort: number): Promise<void> => {
        const reference = plan.systems.includes(system) ? undefined : system
        const own = rows.filter(row => row.reference === reference)
        if (own.length === 0) return
        const work = () => runRows({ ...plan, minPort }, system, shape, own, round)
        await attempt(`a cluster of ${system.name}`, work)
      }
      if (plan.isTogether)
        await Promise.all(subjects.map((each, i) => run(each, plan.minPort + portsPerSystem * i)))
      else for (const system of subjects) await run(system, plan.minPort)
    }
  }
}

async function startOnce({ minPort, timingOf }: Plan, system: System, shape: Shape): Promise<void> {
  await using cluster = await RunningCluster.start(system, shape, minPort)
  await firstRecord(cluster)
  // By then each system has written its caches, such as compiled code.
  await sleep(3 * timingOf(system).stepMs)
}

async function runRows(
  { run, timingOf, minPort, isTogether }: Plan,
  system: System,
  shape: Shape,
  rows: readonly Row[],
  round: number,
): Promise<void> {
  const timing = timingOf(system)
  if (!isTogether) await untilQuiet(timing)
  await using cluster = await RunningCluster.start(system, shape, minPort)
  const session = new Session(cluster, timing, await firstRecord(cluster))
  let isMeasuring = false
  for (const { name, measure } of rows) {
    if (isMeasuring)
      throw new Error(`skipping ${name}: the load of an earlier row is still running`)
    await attempt(`${name} on ${system.name}`, async () => {
      const key = { system: system.name, row: name, round }
      const wasCold = session.warmUp === undefined
      const limitMs = (timing.maxWarmUpSteps + 2 * timing.loadWarmUpSteps) * timing.stepMs + hangMs
      isMeasuring = true
      const measured = measure(session).finally(() => {
        isMeasuring = false
      })
      const measurement = await Promise.race([measured, failAfter(limitMs)])
      run.results.push({ ...key, measurement })
      report(`${system.name} ${name}`, measurement)
      if (wasCold && session.warmUp !== undefined) {
        run.warmUps.push({ ...key, ...session.warmUp })
        report(`${system.name} warm-up`, session.warmUp)
      }
    })
  }
}

function report(subject: string, values: object): void {
  const rounded = (_: string, value: unknown) =>
    typeof value === 'number' ? Number(value.toPrecision(4)) : value
  console.error(`${Math.round(process.uptime())} s: ${subject} ${JSON.stringify(values, rounded)}`)
}

async function failAfter(ms: number): Promise<never> {
  await sleep(ms, undefined, { ref: false })
  throw new Error(`no result after ${ms / 1_000} s`)
}

/** A failed row does not invalidate the others. */
async function attempt(what: string, work: () => Promise<void>): Promise<void> {
  try {
    await work()
  } catch (error) {
    console.error(`${what} failed:`, error)
    process.exitCode = 1
  }
}
