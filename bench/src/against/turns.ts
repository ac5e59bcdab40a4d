// Runs the systems alternately, each on a new cluster and alone on the machine: three idle Kafka
// brokers use a fifth of a core.

import { execFileSync } from 'node:child_process'
import { cpus } from 'node:os'
import { firstRecord, pause } from './client.ts'
import type { Measurement } from './metrics.ts'
import type { Row } from './rows.ts'
import { RunningCluster } from './systems/running.ts'
import type { Shape, System } from './systems/system.ts'

export interface Turn {
  readonly system: string
  readonly row: string
  readonly round: number
  readonly measurement: Measurement
}

const timesOfShort = 3

/** Skips later rounds that, at the pace so far, would not finish within `maxMs`. */
export async function takeTurns(
  systems: readonly System[],
  rows: readonly Row[],
  { rounds, maxMs }: { readonly rounds: number; readonly maxMs: number },
): Promise<Turn[]> {
  const shape = rows[0]?.shape
  // The first start after an installation has cold caches, so it is not measured.
  if (shape !== undefined) for (const system of systems) await startOnce(system, shape)
  const turns: Turn[] = []
  const endMs = performance.now() + maxMs
  const groups = [...Map.groupBy(rows, ({ name, shares }) => shares ?? name).values()]
  const tookMs = new Map<readonly Row[], number>()
  for (let round = 0; round < rounds; round++) {
    for (const together of groups) {
      const beginMs = performance.now()
      if (beginMs + (tookMs.get(together) ?? 0) > endMs) {
        const names = together.map(({ name }) => name).join(', ')
        console.error(`no time for round ${round + 1} of ${names}`)
        continue
      }
      const times = together.every(({ isShort }) => isShort) ? timesOfShort : 1
      for (let i = 0; i < times; i++) {
        turns.push(...(await onEach(systems, together, round * times + i)))
      }
      tookMs.set(together, performance.now() - beginMs)
    }
  }
  return turns
}

/** By then each system has written its caches, such as compiled code. */
const firstStartMs = 10_000

async function startOnce(system: System, shape: Shape): Promise<void> {
  await using cluster = await RunningCluster.start(system, shape)
  await firstRecord(cluster)
  await pause(firstStartMs)
}

async function onEach(
  systems: readonly System[],
  rows: readonly Row[],
  round: number,
): Promise<Turn[]> {
  const turns: Turn[] = []
  // Rotate the order, so that no system always runs after the same one.
  for (const system of round % 2 === 0 ? systems : systems.toReversed()) {
    await attempt(`a cluster of ${system.name}`, async () => {
      turns.push(...(await onOneCluster(system, rows, round)))
    })
  }
  return turns
}

async function onOneCluster(system: System, rows: readonly Row[], round: number): Promise<Turn[]> {
  const shape = rows[0]?.shape
  if (shape === undefined) return []
  await untilQuiet()
  await using cluster = await RunningCluster.start(system, shape)
  const startSeconds = await firstRecord(cluster)
  const turns: Turn[] = []
  for (const { name, measure } of rows) {
    await attempt(`${name} on ${system.name}`, async () => {
      await untilQuiet()
      const measurement = await measure(cluster, startSeconds)
      console.error(system.name, name, JSON.stringify(measurement))
      turns.push({ system: system.name, row: name, round, measurement })
    })
  }
  return turns
}

/** A failed run does not invalidate the others. */
async function attempt(what: string, work: () => Promise<void>): Promise<void> {
  try {
    await work()
  } catch (error) {
    console.error(`${what} failed:`, error)
    process.exitCode = 1
  }
}

/** The machine counts as idle when it uses less than this share of a core over the interval. */
const quietness = { cores: 0.3, lookMs: 500, maxLooks: 30 }

/** Wait for the previous run's writeback and deletions, so that they do not slow down the next. */
async function untilQuiet(): Promise<void> {
  const { cores, lookMs, maxLooks } = quietness
  const usedMs = (): number => cpus().reduce((ms, { times }) => ms + times.user + times.sys, 0)
  execFileSync('sync')
  for (let looks = 0; looks < maxLooks; looks++) {
    const beforeMs = usedMs()
    await pause(lookMs)
    if (usedMs() - beforeMs < cores * lookMs) return
  }
  console.error('the machine did not become idle: the next run shares it with other work')
}
