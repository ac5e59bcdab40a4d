// Executes the steps of a plan on a running cluster. All decisions are made by the planner.

import { unreachable } from '@klamm/base'
import { type Clock, ConfigError } from '@klamm/base/env'
import type { Admin } from '@klamm/client'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import { spreadPartitions } from '@klamm/cluster/moves'
import { allBrokers, underReplicated, volumeConfig } from './observed-state.ts'
import type { ConfigChange, Step } from './plan-steps.ts'

export interface StepContext {
  readonly cluster: Cluster
  readonly admin: Admin
  readonly clock: Clock
  readonly passwordOf: (user: string) => string
  /**
   * Called after a broker has been added or restarted. From then on, the broker runs with the
   * desired static configs. `zone` is set only for an added broker.
   */
  readonly onStarted: (brokerId: number, zone?: string) => void
  readonly onRemoved: (brokerId: number) => void
}

/** How long to wait for all replicas to be in sync again, in ms. */
const catchUpLimitMs = 3_600_000
const pollMs = 200

/**
 * Executes one step on a running cluster. The `create` and `start` steps are excluded: no cluster
 * is running at that point, so `Provisioner` executes them itself.
 */
export async function executeStep(
  step: Exclude<Step, { readonly kind: 'create' | 'start' }>,
  site: StepContext,
): Promise<void> {
  const { cluster, admin } = site
  switch (step.kind) {
    case 'addBroker':
      site.onStarted(await cluster.addBroker({ zone: step.zone }), step.zone)
      return
    case 'balance':
      await spreadPartitions(admin)
      return
    case 'removeBroker':
      await cluster.removeBroker(step.brokerId)
      site.onRemoved(step.brokerId)
      return
    case 'restartBroker':
      // An earlier, failed attempt may have left brokers stopped. Start them first, because
      // otherwise the replicas would never get in sync.
      for (const id of brokersDown(cluster)) await restart(id, site)
      // Rolling restart: one broker at a time, with all replicas in sync, so there is no downtime.
      await waitUntilAllInSync(site)
      await restart(step.brokerId, site)
      await waitUntilAllInSync(site)
      return
    case 'upgradeFeatures':
      await admin.updateFeatures({ updates: step.updates })
      return
    case 'resizeVolumes':
      await configure(admin, allBrokers, [{ name: volumeConfig, to: `${step.bytes}` }])
      return
    case 'setConfig':
      await configure(admin, allBrokers, step.changes)
      return
    case 'serveMetrics':
      await cluster.serveMetrics(step.port)
      return
    case 'closeMetrics':
      await cluster.closeMetrics()
      return
    case 'createTopic': {
      const { name: topic, partitions: numPartitions, replicas, config: configs } = step.topic
      const topics = [{ topic, numPartitions, replicationFactor: replicas, configs }]
      await admin.createTopics({ topics, ifNotExists: true })
      return
    }
    case 'addPartitions':
      await admin.createPartitions({ topicPartitions: [{ topic: step.name, count: step.count }] })
      return
    case 'setTopicConfig':
      await configure(admin, { type: 'topic', name: step.name }, step.changes)
      return
    case 'allow':
      await admin.createAcls([step.acl])
      return
    case 'disallow':
      await admin.deleteAcls([step.acl])
      return
    case 'setPassword':
    case 'removeUser': {
      const password = step.kind === 'removeUser' ? null : site.passwordOf(step.user)
      await admin.alterScramUsers([{ user: step.user, password }])
      return
    }
    default:
      unreachable(step)
  }
}

async function restart(brokerId: number, { cluster, onStarted }: StepContext): Promise<void> {
  await cluster.restart(brokerId)
  onStarted(brokerId)
}

function brokersDown({ brokers, brokerIds }: StepContext['cluster']): readonly number[] {
  const running = new Set(brokers.map(({ brokerId }) => brokerId))
  return brokerIds.filter(id => !running.has(id))
}

async function configure(
  admin: Admin,
  resource: { readonly type: 'broker' | 'topic'; readonly name: string },
  changes: readonly Pick<ConfigChange, 'name' | 'to'>[],
): Promise<void> {
  const configs = Object.fromEntries(changes.map(({ name, to = null }) => [name, to]))
  await admin.alterConfigs({ resources: [{ ...resource, configs }] })
}

/** Resolves when no partition is under-replicated. */
export async function waitUntilAllInSync({
  admin,
  clock,
}: Pick<StepContext, 'admin' | 'clock'>): Promise<void> {
  const deadlineMs = clock.monotonicMs() + catchUpLimitMs
  for (;;) {
    const behind = await underReplicated(admin)
    if (behind === 0) return
    if (clock.monotonicMs() >= deadlineMs) {
      throw new ConfigError(
        `${behind} partitions are still under-replicated after waiting for an hour`,
      )
    }
    await clock.sleep(pollMs)
  }
}
