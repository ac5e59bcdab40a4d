// How the autopilot bears on requests that place replicas: it keeps them to the data brokers, and
// marks the topics whose replicas a user has chosen.

import { replicaConfigs } from '@klamm/protocol/replica-health'
import { autopilotConfig } from '../../config/autopilot-config.ts'
import { isTrue } from '../../config/topic-config.ts'
import { schemaStoreConfig } from '../controller/schema-store.ts'
import { type ControllerState, layersOf, refused } from '../controller/state.ts'
import { isInternalTopic } from '../controller/topic-names.ts'
import type { ItemResult, NewTopic } from '../controller/types.ts'
import type { ConfigRecord } from '../records/records.ts'
import { internalMinIsr } from './defaults.ts'
import { regularReplicas } from './standby-marks.ts'
import { configRecord, storedAutopilot } from './stored.ts'
import { fullReplication, pinnedConfig, topicPolicy } from './topic-policy.ts'

/** The registered data brokers; undefined unless the autopilot runs. */
export function dataBrokerIds({ image }: ControllerState): readonly number[] | undefined {
  return storedAutopilot(image).roles?.data.filter(id => image.cluster.broker(id) !== undefined)
}

/**
 * The topic to create for a request, or an error. `configs` are the topic's validated configs, to
 * which this adds its marks.
 */
export function pilotedTopic(
  state: ControllerState,
  topic: NewTopic,
  configs: Map<string, string>,
): NewTopic | ItemResult {
  const { roles, blocked } = storedAutopilot(state.image)
  const data = dataBrokerIds(state)
  if (roles === undefined || data === undefined) {
    const isStarting = blocked === undefined && autopilotConfig(layersOf(state)) !== undefined
    return isStarting ? notYet('The autopilot has not chosen the data brokers yet.') : topic
  }
  const { name, assignments } = topic
  const { wanted, main } = topicPolicy(state, name, configs)
  if (main !== undefined && assignments.length === main.partitions.length) {
    // The client copies the main topic's replicas, which may have moved since it read them.
    const regular = main.partitions.map((_, index) => regularReplicas(state.image, main, index))
    const count = Math.min(...regular.map(each => each.length))
    const copied = main.partitions.map((each, partitionIndex) => {
      const ids = (regular[partitionIndex] ?? []).filter(
        id => state.image.cluster.broker(id) !== undefined,
      )
      const first = ids.filter(id => each.isr.includes(id))
      return { partitionIndex, brokerIds: [...new Set([...first, ...ids])].slice(0, count) }
    })
    return { ...topic, assignments: copied }
  }
  const minIsr = internalMinIsr(state, name)
  if (minIsr !== undefined) configs.set('min.insync.replicas', minIsr)
  const asked =
    isInternalTopic(name) || isTrue(configs.get(schemaStoreConfig)) ? -1 : topic.replicationFactor
  const own = assignments[0]?.brokerIds.length ?? asked
  // In a new cluster, a topic would otherwise start with fewer replicas than it is meant to have.
  const mustWait = own <= 0 || (own > data.length && own <= fullReplication)
  if (roles.awaited > 0 && mustWait && assignments.length === 0) {
    return notYet(`The new cluster waits for ${roles.awaited} brokers before it creates topics.`)
  }
  const mayLead = (id: number) =>
    state.image.cluster.isActive(id) && !state.heartbeats.isCordoned(id)
  if (assignments.length === 0 && !data.some(mayLead))
    return notYet('Every broker that stores data is away or has a full disk.')
  if (own > 0 && !configs.has(replicaConfigs.expected))
    configs.set(replicaConfigs.expected, `${own}`)
  if (assignments.length > 0 && !configs.has(pinnedConfig)) configs.set(pinnedConfig, 'true')
  if (assignments.length > 0 || own > 0) return topic
  return { ...topic, replicationFactor: Math.max(1, Math.min(wanted, data.length)) }
}

/** Of the retriable errors, this is the one that the admin clients of all libraries retry. */
function notYet(message: string): ItemResult {
  return refused('NOT_CONTROLLER', message)
}

/** The records that mark a topic of which a user has placed a partition on `count` brokers. */
export function pinRecords(state: ControllerState, name: string, count: number): ConfigRecord[] {
  if (dataBrokerIds(state) === undefined) return []
  const { isPinned, wanted } = topicPolicy(state, name)
  return [
    ...(isPinned ? [] : [configRecord('topic', name, pinnedConfig, 'true')]),
    ...(count < wanted ? [configRecord('topic', name, replicaConfigs.expected, `${count}`)] : []),
  ]
}
