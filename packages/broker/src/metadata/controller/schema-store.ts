// The topic of the schema registry, and the topic configs that depend on the registry. `_schemas`
// is an ordinary topic, which another registry can own, unless it has `schemaStoreConfig`.

import { topicValue } from '../../config/effective.ts'
import { isTrue, nameOf } from '../../config/topic-config.ts'
import type { MetadataImage } from '../image/image.ts'
import { type ControllerState, layersOf, refused } from './state.ts'
import { isInternalTopic, schemasTopic } from './topic-names.ts'
import type { ItemResult } from './types.ts'

type Values = ReadonlyMap<string, string>

export const schemaStoreConfig = 'klamm.schema.registry'

const validationConfigs = ['confluent.key.schema.validation', 'confluent.value.schema.validation']

export function isSchemaStore({ configs }: MetadataImage, topic: string): boolean {
  return topic === schemasTopic && isTrue(configs.of('topic', topic).get(schemaStoreConfig))
}

/** The end of a refusal to change the topic. */
export const schemaStoreAdvice =
  `${schemasTopic} holds the schema registry; to give that up, first set the topic config ` +
  `${schemaStoreConfig}=false`

/** `values` are the topic's configs after a change; each has been validated on its own. */
export function problemWithSchemaConfigs(
  state: ControllerState,
  topic: string,
  values: Values,
  partitionCount = state.image.topics.byName(topic)?.partitions.length,
): ItemResult | undefined {
  const before = state.image.configs.of('topic', topic)
  const turnedOn = [schemaStoreConfig, ...validationConfigs].find(
    name => isTrue(values.get(name)) && !isTrue(before.get(name)),
  )
  const problem =
    (turnedOn && clusterProblem(state, turnedOn)) ??
    validationProblem(topic, values) ??
    storeProblem(state, topic, values, partitionCount)
  return problem === undefined ? undefined : refused('INVALID_CONFIG', problem)
}

function clusterProblem({ options }: ControllerState, name: string): string | undefined {
  if (options.hasSchemaRegistry) return undefined
  return `${name} needs the schema registry: start the brokers with the "schemaRegistry" option`
}

function validationProblem(topic: string, values: Values): string | undefined {
  const name = validationConfigs.find(each => isTrue(values.get(each)))
  if (name === undefined) return undefined
  if (isInternalTopic(topic) || topic === schemasTopic) {
    return `${name} cannot be set on the internal topic ${topic}`
  }
  const isOfQueue =
    nameOf(values.get('klamm.queue.group')) !== undefined ||
    isTrue(values.get('errors.deadletterqueue.group.enable'))
  if (!isOfQueue) return undefined
  return `${name} cannot be set on a topic for jobs or dead letters, which the brokers write too`
}

function storeProblem(
  state: ControllerState,
  topic: string,
  values: Values,
  partitionCount: number | undefined,
): string | undefined {
  if (!isTrue(values.get(schemaStoreConfig))) return undefined
  if (topic !== schemasTopic) return `${schemaStoreConfig} can be set only on ${schemasTopic}`
  if (partitionCount !== 1) return `${schemaStoreConfig} needs a topic with one partition`
  const queue = ['klamm.queue.group', 'klamm.schedule.target'].find(name => values.get(name))
  if (queue !== undefined) return `${schemaStoreConfig} cannot be combined with ${queue}`
  if (isTrue(topicValue('unclean.leader.election.enable', values, layersOf(state)))) {
    return `${schemaStoreConfig} needs unclean.leader.election.enable=false, or ids could be lost`
  }
  if (values.get('cleanup.policy')?.trim() === 'compact') return undefined
  return `${schemaStoreConfig} needs cleanup.policy=compact, because retention would delete schemas`
}
