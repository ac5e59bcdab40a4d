// What a backup costs producers, and how fast a restore and a read of tiered records are.
//
//   npm run bench -- backup [--quick] [--only produce|restore|tier] [--url s3://bucket/prefix]
//     [--interval-ms 1000]

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Cluster, startCluster } from '@klamm/cluster'
import { openObjectStore } from '../../../packages/node/src/objects/open-object-store.ts'
import {
  markdownTable,
  medianOf,
  numberText,
  ratiosOf,
  spreadOf,
  spreadText,
  thisMachine,
} from '../report.ts'
import { interleave, type RoundPlan } from '../rounds.ts'
import { latencyMs, produce, readSeconds, tierTopic } from './loads.ts'
import { dataKeys, downloadSeconds, listMs, openedKiB, restoreSeconds } from './stored.ts'

const { values } = parseArgs({
  options: {
    quick: { type: 'boolean' },
    only: { type: 'string' },
    url: { type: 'string' },
    'interval-ms': { type: 'string', default: '1000' },
  },
})
const intervalMs = Number(values['interval-ms'])
const turnMiB = values.quick ? 4 : 64
/** Every turn includes a restore point. */
const latencyTurnMs = values.quick ? 500 : Math.max(4_000, intervalMs)
const plan: RoundPlan = { rounds: values.quick ? 1 : 5, warmUpRounds: 1, order: 'reverse' }
const root = mkdtempSync(join(tmpdir(), 'klamm-bench-backup-'))
const base = values.url ?? `file://${root}/store`
const rows: string[][] = []

/** Each cluster needs a prefix that no other has used. */
function urlOf(name: string): string {
  return base.replace(/\/?(\?|$)/, `/${name}-${root.slice(-6)}$1`)
}

async function start(name: string, zones: number, isBackedUp: boolean): Promise<Cluster> {
  const cluster = await startCluster({
    mode: 'process',
    zones,
    dataDirectory: join(root, name),
    logLevel: 'error',
    config: { 'log.retention.check.interval.ms': 1_000 },
    backup: isBackedUp ? { url: urlOf(name), intervalMs } : undefined,
  })
  await cluster.ready()
  const topics = [{ topic: 'load', numPartitions: 6 }]
  await cluster.client().admin().createTopics({ topics })
  return cluster
}

/** Runs the turns of the reference and the subject alternately, and adds a row. */
async function compare(
  name: string,
  turns: readonly [() => Promise<number>, () => Promise<number>],
): Promise<void> {
  const [reference = [], subject = []] = await interleave(turns, plan, turn => turn())
  const medians = [reference, subject].map(each => numberText(medianOf(each)))
  rows.push([name, ...medians, spreadText(spreadOf(ratiosOf(subject, reference)))])
  console.error(rows.at(-1)?.join('  '))
}

async function producing(): Promise<void> {
  await using off = await start('off', 3, false)
  await using on = await start('on', 3, true)
  const rate = (cluster: Cluster) => async (): Promise<number> => {
    await using admin = cluster.client().admin()
    const startMs = performance.now()
    await produce(cluster, 'load', turnMiB)
    if (cluster === on) await admin.backUpNow()
    return (1_000 * turnMiB) / (performance.now() - startMs)
  }
  await compare('produce, MiB/s: backup off, on', [rate(off), rate(on)])
  const p99 = (cluster: Cluster) => () => latencyMs(cluster, 'load', latencyTurnMs)
  await compare('p99 of a send, ms: backup off, on', [p99(off), p99(on)])
}

async function filled(name: string, mebibytes: number) {
  await using cluster = await start(name, 1, true)
  await produce(cluster, 'load', mebibytes)
  await cluster.client().admin().backUpNow()
  return openObjectStore(urlOf(name))
}

async function restoring(): Promise<void> {
  const mebibytes = 5 * turnMiB
  const [small, large] = [await filled('small', mebibytes / 10), await filled('large', mebibytes)]
  const path = join(root, 'target')
  const rate = (seconds: typeof restoreSeconds) => async (): Promise<number> => {
    rmSync(path, { recursive: true, force: true })
    return mebibytes / (await seconds(large, path))
  }
  await compare('MiB/s: download, restore', [rate(downloadSeconds), rate(restoreSeconds)])
  const sizes = `${(await dataKeys(small)).length}, ${(await dataKeys(large)).length} objects`
  await compare(`listing points, ms: ${sizes}`, [() => listMs(small), () => listMs(large)])
  await compare(`an open point, KiB: ${sizes}`, [() => openedKiB(small), () => openedKiB(large)])
}

async function tiering(): Promise<void> {
  const mebibytes = 5 * turnMiB
  await using cluster = await start('tiered', 1, true)
  const topics = [{ topic: 'local', numPartitions: 1 }]
  await cluster.client().admin().createTopics({ topics })
  await produce(cluster, 'local', mebibytes)
  await tierTopic(cluster, 'tiered', mebibytes)
  const rate = (topic: string) => async () => mebibytes / (await readSeconds(cluster, topic))
  await compare('consume, MiB/s: local, tiered', [rate('local'), rate('tiered')])
}

const parts = Object.entries({ produce: producing, restore: restoring, tier: tiering })
const chosen = parts.filter(([name]) => name === (values.only ?? name))
try {
  if (chosen.length === 0) throw new Error('--only must be produce, restore or tier')
  for (const [, run] of chosen) await run()
} finally {
  rmSync(root, { recursive: true, force: true })
}
console.log(`${thisMachine()}, Node ${process.version}, ${plan.rounds} rounds`)
console.log(markdownTable(['measure', 'first', 'second', 'second ÷ first (quartiles)'], rows))
