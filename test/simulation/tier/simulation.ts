// Runs a tiered topic under the faults of brokers and of the object store. Then they are healed,
// the disks must shrink to the local limit, and every consumer must have read the same records.

import { present, seededRandom } from '@klamm/base'
import { SimObjectStore } from '@klamm/sim'
import type { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { applyHarm, dataTargets, harmsOf, Verifications } from '../backup/harms.ts'
import { scenarioOf as backupScenarioOf } from '../backup/scenario.ts'
import { checkReleasedBuffers } from '../checkers/released-buffers.ts'
import { newCluster, outcomeOf, Steps, startFaults } from '../jobs/running.ts'
import { faultsOf } from '../jobs/scenario.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import { Load } from './load.ts'
import { topic } from './site.ts'

export const defaultFaultsMs = 10_000
/** Local retention keeps whole batches. */
const slackBytes = 1_000

const config = {
  'log.retention.check.interval.ms': '700',
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
}

export async function simulateTier(
  seed: number,
  durationMs: number = defaultFaultsMs,
  withText = false,
): Promise<RunResult & { readonly records: number; readonly offloaded: number }> {
  const random = seededRandom(`tier ${seed}`)
  const faults = faultsOf(random, seed, durationMs)
  const { settings: backup, storeFaults } = backupScenarioOf(seed, durationMs)
  // A lost manifest may take tiered records with it for good, which no consumer could then read.
  const harms = harmsOf(seed, durationMs, dataTargets)
  const harmed = new Map<string, Uint8Array>()
  const localBytes = random.pick([0, 300, 2_000])
  let objects: SimObjectStore | undefined
  const cluster = newCluster(faults, withText, config, {
    clusterOptions(world) {
      objects = new SimObjectStore(world.scheduler, world.random('objects'))
      return { objects, backup }
    },
  })
  const bucket = present(objects, 'the cluster has a store')
  const load = new Load(cluster.world.node('load').start())
  const replicas = () =>
    cluster.running.flatMap(({ partitions }) => partitions.all.filter(p => p.topicName === topic))
  const steps = new Steps(cluster, () => {
    for (const { leader, startOffset, partitionIndex } of replicas()) {
      const isKept =
        leader === undefined || startOffset <= (load.deletedBefore[partitionIndex] ?? 0)
      demand('TIER-1', isKept, () => `partition ${partitionIndex} starts at ${startOffset}`)
    }
  })
  let offloaded = 0
  const outcome = await outcomeOf(cluster, withText, async () => {
    await steps.boot()
    const limits = { 'local.retention.bytes': `${localBytes}`, 'retention.ms': '-1' }
    await steps.done('LIV start', load.start({ 'remote.storage.enable': 'true', ...limits }))
    await steps.runFor(2_000)
    const { heal } = startFaults(cluster, faults)
    for (const harm of harms) {
      cluster.world.scheduler.after(harm.atMs, () => {
        for (const [key, bytes] of applyHarm(bucket, harm))
          harmed.set(key, harmed.get(key) ?? bytes)
      })
    }
    let elapsedMs = 0
    for (const { atMs, faults: ofStore } of storeFaults.toSorted((a, b) => a.atMs - b.atMs)) {
      await steps.runFor(atMs - elapsedMs)
      elapsedMs = atMs
      bucket.setFaults(ofStore)
    }
    await steps.runFor(durationMs - elapsedMs)
    heal()
    bucket.setFaults()
    await steps.done('LIV load', load.stop())
    if (harmed.size > 0) await untilVerified(cluster, steps, bucket, harmed)
    await steps.until('TIER-3', () => {
      const small = replicas().filter(({ log }) => log.sizeBytes <= localBytes + slackBytes)
      return small.length === 6 ? undefined : `${small.length} of 6 replicas keep the local limit`
    })
    load.readAgain()
    await steps.until('TIER-2', () => load.unfinished())
    load.check()
    for (const { leader, log, startOffset } of replicas())
      if (leader !== undefined) offloaded += log.logStartOffset - startOffset
    await checkReleasedBuffers(cluster)
  })
  return { ...outcome, records: load.written.length, offloaded }
}

/** The operator puts the objects back, but only if the backup reports tiered records as lost. */
function untilVerified(
  cluster: SimCluster,
  steps: Steps,
  { objects }: SimObjectStore,
  harmed: Map<string, Uint8Array>,
): Promise<void> {
  const verifications = new Verifications()
  return steps.until('BAK-6', () => {
    const problem = verifications.unfinished(cluster)
    if (problem?.includes('lacks tiered records')) {
      for (const [key, bytes] of harmed) objects.set(key, bytes)
    }
    return problem
  })
}
