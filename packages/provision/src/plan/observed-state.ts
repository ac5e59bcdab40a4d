// Reads the actual state of a running cluster, which the planner compares with the desired state.

import { type Admin, type ConfigEntry, KafkaError } from '@klamm/client'
import type { FullAcl, ObservedCluster } from './plan-steps.ts'
import { textOfAcl } from './plan-steps.ts'

export const volumeConfig = 'log.dir.max.bytes'

/** The config resource for cluster-wide broker defaults. */
export const allBrokers = { type: 'broker', name: '' } as const

/** State that the provisioner tracks because the cluster does not report it. */
export interface TrackedState {
  /** The static settings that each broker was started with, by broker id. */
  readonly revisions: ReadonlyMap<number, Readonly<Record<string, string>>>
  readonly zones: ReadonlyMap<number, string>
  /** Password fingerprints of the provisioned users. */
  readonly users: Readonly<Record<string, string>>
  /** The provisioned ACLs. Other ACLs are left alone. */
  readonly acls: readonly FullAcl[]
  readonly metricsPort: number | undefined
}

export async function observeCluster(
  admin: Admin,
  remembered: TrackedState,
): Promise<ObservedCluster> {
  const [topics, live, users, acls, features] = await Promise.all([
    topicsOf(admin),
    liveConfigs(admin),
    admin.describeScramUsers(),
    aclsOf(admin),
    admin.describeFeatures(),
  ])
  const { [volumeConfig]: volume = '-1', ...others } = live
  const there = new Set(users.map(({ user }) => user))
  const provisioned = new Set(remembered.acls.map(textOfAcl))
  return {
    brokers: [...remembered.revisions].map(([brokerId, revision]) => ({
      brokerId,
      revision,
      zone: remembered.zones.get(brokerId) ?? '',
      replicas: topics.replicas.filter(id => id === brokerId).length,
    })),
    live: others,
    volumeBytes: Number(volume) < 0 ? undefined : Number(volume),
    topics: topics.found,
    users: Object.fromEntries(Object.entries(remembered.users).filter(([user]) => there.has(user))),
    acls: acls.filter(acl => provisioned.has(textOfAcl(acl))),
    metricsPort: remembered.metricsPort,
    upgradable: features.flatMap(({ name, level, supported }) => {
      return supported !== undefined && supported.max > level
        ? [{ name, level: supported.max }]
        : []
    }),
  }
}

/** Counts the partitions that are under-replicated or have no leader. */
export async function underReplicated(admin: Admin): Promise<number> {
  let count = 0
  for await (const { partitions } of admin.topics({ includeInternal: true })) {
    count += partitions.filter(({ leaderId, isr, replicas }) => {
      return leaderId < 0 || isr.length < replicas.length
    }).length
  }
  return count
}

async function aclsOf(admin: Admin): Promise<readonly FullAcl[]> {
  try {
    return await admin.describeAcls()
  } catch (error) {
    // SECURITY_DISABLED means that no authorizer is configured yet, so there are no ACLs.
    if (KafkaError.is(error) && error.code === 'SECURITY_DISABLED') return []
    throw error
  }
}

async function topicsOf(admin: Admin) {
  const described: { readonly name: string; readonly partitions: number }[] = []
  const replicas: number[] = []
  for await (const { topic, partitions } of admin.topics({ includeInternal: true })) {
    described.push({ name: topic, partitions: partitions.length })
    for (const partition of partitions) replicas.push(...partition.replicas)
  }
  const resources = described.map(({ name }) => ({ type: 'topic', name }) as const)
  const configs = resources.length === 0 ? [] : await admin.describeConfigs({ resources })
  const found = described.map((topic, i) => {
    return { ...topic, config: valuesFrom('topic', configs[i]?.configs) }
  })
  return { found, replicas }
}

/** The dynamic cluster-wide broker configs. */
export async function liveConfigs(admin: Admin): Promise<Readonly<Record<string, string>>> {
  const [found] = await admin.describeConfigs({ resources: [allBrokers] })
  return valuesFrom('dynamic-default-broker', found?.configs)
}

function valuesFrom(source: ConfigEntry['source'], configs?: ReadonlyMap<string, ConfigEntry>) {
  const own = [...(configs?.values() ?? [])].filter(each => each.source === source)
  return Object.fromEntries(own.map(({ name, value = '' }) => [name, value]))
}
