// Shared by the application tests: their cluster, their JVMs, and the faults that the applications
// must survive.

import type { Cluster } from '@klamm/cluster'
import type { Site } from '../site.ts'
import type { Jvms } from './jvm.ts'

export interface Trial {
  readonly site: Site
  readonly jvms: Jvms
  /** Undefined for a cluster that this command did not start; its brokers are not killed. */
  readonly cluster: Cluster | undefined
  log(line: string): void
}

/**
 * Resolves when the topic's last stable offsets have advanced, which means that a transaction has
 * completed.
 */
export async function progress({ site, jvms }: Trial, topic: string): Promise<void> {
  const stable = async (): Promise<number> => {
    const offsets = await site.admin.fetchTopicOffsets(topic, { isolationLevel: 'read_committed' })
    return offsets.reduce((sum, { high }) => sum + high, 0)
  }
  const before = await stable()
  await jvms.until(`new output in ${topic}`, async () => (await stable()) > before)
}

/** Kills each broker in turn, and restarts it when the application has made progress without it. */
export async function killBrokers(trial: Trial, topic: string): Promise<void> {
  const { cluster, site, jvms } = trial
  if (cluster === undefined) return
  for (const { brokerId } of (await site.admin.describeCluster()).brokers) {
    trial.log(`killing broker ${brokerId}`)
    await cluster.kill(brokerId)
    await progress(trial, topic)
    await cluster.restart(brokerId)
    await jvms.until('all replicas being in sync', async () => {
      for await (const { partitions } of site.admin.topics({ includeInternal: true })) {
        if (partitions.some(({ isr, replicas }) => isr.length < replicas.length)) return false
      }
      return true
    })
  }
}

/** Calls `write` with 0, 1, 2 … ten times a second until it is stopped. */
export function feed(write: (round: number) => Promise<unknown>) {
  let isStopped = false
  const done = (async () => {
    for (let round = 0; !isStopped; round++) {
      await write(round)
      await new Promise(resolve => setTimeout(resolve, 100))
    }
  })()
  // Avoid an unhandled rejection. `stop` reports the error.
  done.catch(() => {})
  const stop = (): Promise<void> => {
    isStopped = true
    return done
  }
  return { stop, [Symbol.asyncDispose]: stop }
}

/** The replication factor of internal topics. */
export async function replicationFactor({ site }: Trial): Promise<number> {
  return Math.min(3, (await site.admin.describeCluster()).brokers.length)
}
