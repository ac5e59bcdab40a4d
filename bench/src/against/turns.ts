// Has the systems take turns. A shared machine changes its speed from minute to minute, so in each
// round both start a new cluster, and a row is measured on one right after the other.

import { execFileSync } from 'node:child_process'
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

/** Leaves out later rounds that would not end within `maxMs` if they took as long as before. */
export async function takeTurns(
  systems: readonly System[],
  rows: readonly Row[],
  { rounds, maxMs }: { readonly rounds: number; readonly maxMs: number },
): Promise<Turn[]> {
  const shape = rows[0]?.shape
  // The first start after an installation has all to load and to compile; none of those counts.
  if (shape !== undefined) for (const system of systems) await startOnce(system, shape)
  const turns: Turn[] = []
  const endMs = performance.now() + maxMs
  const groups = sharingCluster(rows)
  const tookMs = new Map<readonly Row[], number>()
  for (let round = 0; round < rounds; round++) {
    for (const together of groups) {
      const beginMs = performance.now()
      if (beginMs + (tookMs.get(together) ?? 0) > endMs) {
        const names = together.map(({ name }) => name).join(', ')
        console.error(`no time for round ${round + 1} of ${names}`)
        continue
      }
      // Another one begins each round: none always runs on what the same neighbour left behind.
      const order = round % 2 === 0 ? systems : systems.toReversed()
      const isAlone = together.some(({ isAlone }) => isAlone)
      for (const present of isAlone ? order.map(system => [system]) : [order]) {
        for (const turn of await sideBySide(present, together)) turns.push({ ...turn, round })
      }
      tookMs.set(together, performance.now() - beginMs)
    }
  }
  return turns
}

/** By then each has kept what the next start can use, such as compiled code. */
const firstStartMs = 10_000

async function startOnce(system: System, shape: Shape): Promise<void> {
  await using cluster = await RunningCluster.start(system, shape)
  await firstRecord(cluster)
  await pause(firstStartMs)
}

async function sideBySide(
  systems: readonly System[],
  rows: readonly Row[],
): Promise<Omit<Turn, 'round'>[]> {
  const shape = rows[0]?.shape
  if (shape === undefined) return []
  await using stack = new AsyncDisposableStack()
  const started: { system: string; cluster: RunningCluster; startSeconds: number }[] = []
  const quiet = (): Promise<void> => untilQuiet(started.map(({ cluster }) => cluster))
  for (const system of systems) {
    await attempt(`the start of ${system.name}`, async () => {
      await quiet()
      const cluster = stack.use(await RunningCluster.start(system, shape))
      started.push({ system: system.name, cluster, startSeconds: await firstRecord(cluster) })
    })
  }
  // There is nothing to compare with.
  if (started.length < systems.length) return []
  const turns: Omit<Turn, 'round'>[] = []
  for (const { name, measure } of rows) {
    for (const { system, cluster, startSeconds } of started) {
      await attempt(`${name} on ${system}`, async () => {
        await quiet()
        const measurement = await measure(cluster, startSeconds)
        console.error(system, name, JSON.stringify(measurement))
        turns.push({ system, row: name, measurement })
      })
    }
  }
  return turns
}

/** When one fails, the other turns are worth having all the same. */
async function attempt(what: string, work: () => Promise<void>): Promise<void> {
  try {
    await work()
  } catch (error) {
    console.error(`${what} failed:`, error)
    process.exitCode = 1
  }
}

/** Brokers are quiet that use less than so much of a core for so long; so often it is looked. */
const quietness = { cores: 0.2, lookMs: 500, maxLooks: 30 }

/** Nobody pays for what the last turn has left to be written, compiled or deleted. */
async function untilQuiet(clusters: readonly RunningCluster[]): Promise<void> {
  const { cores, lookMs, maxLooks } = quietness
  const usedMs = (): number => clusters.reduce((ms, { cpuSeconds }) => ms + 1_000 * cpuSeconds, 0)
  execFileSync('sync')
  for (let looks = 0; looks < maxLooks; looks++) {
    const beforeMs = usedMs()
    await pause(lookMs)
    if (usedMs() - beforeMs < cores * lookMs) return
  }
  console.error('the brokers do not come to rest: the next turn shares the machine with them')
}

/** Rows of one shape are measured on one cluster, unless they need one of their own. */
function sharingCluster(rows: readonly Row[]): (readonly Row[])[] {
  const sharing = rows.filter(({ isAlone }) => isAlone !== true)
  const groups = Map.groupBy(sharing, ({ shape }) => shape)
  const alone = rows.filter(({ isAlone }) => isAlone === true)
  return [...groups.values(), ...alone.map(row => [row])]
}
