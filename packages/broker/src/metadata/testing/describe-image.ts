// Formats an image for golden files, logs and tools: one line per broker, topic, partition and
// config.

import { present } from '@klamm/base'
import type { BrokerImage } from '../image/cluster.ts'
import type { MetadataImage } from '../image/image.ts'
import type { PartitionImage } from '../image/partition.ts'
import type { Acl } from '../records/acl.ts'

export function describeImage(image: MetadataImage): string {
  const { offset, epoch } = image.position
  const lines = [`metadata offset=${offset} epoch=${epoch}`]
  for (const name of [...image.features.keys()].sort()) {
    lines.push(`feature ${name}=${image.featureLevel(name)}`)
  }
  for (const id of image.cluster.sortedIds()) {
    lines.push(describeBroker(present(image.cluster.broker(id), 'broker id is not in the image')))
  }
  for (const name of image.topics.sortedNames()) {
    const topic = present(image.topics.byName(name), 'topic name is not in the image')
    lines.push(`topic ${name}`)
    topic.partitions.forEach((partition, index) => {
      lines.push(`  ${name}-${index} ${describePartition(partition)}`)
    })
  }
  for (const { type, name, values } of image.configs.resources()) {
    for (const key of [...values.keys()].sort()) {
      lines.push(`config ${type}=${name} ${key}=${values.get(key)}`)
    }
  }
  for (const { entity, limits } of image.quotas.all()) {
    const whom = entity.map(({ type, name }) => `${type}=${name ?? '<default>'}`).join(' ')
    for (const key of [...limits.keys()].sort())
      lines.push(`quota ${whom} ${key}=${limits.get(key)}`)
  }
  for (const acl of image.acls.all()) lines.push(describeAcl(acl))
  for (const { user, mechanism, credential } of image.users.all()) {
    lines.push(`user ${user} ${mechanism} iterations=${credential.iterations}`)
  }
  const { nextProducerId } = image.producerIds
  if (nextProducerId > 0) lines.push(`producer-ids next=${nextProducerId}`)
  return lines.join('\n')
}

function describeAcl(acl: Acl): string {
  const { resourceType, patternType, resourceName, principal, host, operation, permission } = acl
  const what = `${operation} ${resourceType}=${resourceName}`
  return `acl ${permission} ${principal} ${what} ${patternType} host=${host}`
}

export function describePartition(partition: PartitionImage): string {
  const parts = [
    `leader=${partition.leader}`,
    `epoch=${partition.leaderEpoch}/${partition.partitionEpoch}`,
    `replicas=${partition.replicas}`,
    `isr=${partition.isr}`,
  ]
  if (partition.elr.length > 0) parts.push(`elr=${partition.elr}`)
  if (partition.lastKnownElr.length > 0) parts.push(`last-known=${partition.lastKnownElr}`)
  if (partition.addingReplicas.length > 0) parts.push(`adding=${partition.addingReplicas}`)
  if (partition.removingReplicas.length > 0) parts.push(`removing=${partition.removingReplicas}`)
  if (partition.leaderRecoveryState === 'recovering') parts.push('recovering')
  return parts.join(' ')
}

function describeBroker(broker: BrokerImage): string {
  const parts = [`broker ${broker.id}`, `epoch=${broker.epoch}`]
  if (broker.zone !== undefined) parts.push(`zone=${broker.zone}`)
  if (broker.fenced) parts.push('fenced')
  if (broker.inControlledShutdown) parts.push('stopping')
  return parts.join(' ')
}
