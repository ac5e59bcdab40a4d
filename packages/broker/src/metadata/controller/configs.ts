// IncrementalAlterConfigs (KIP-339) and the older AlterConfigs.

import { recoveryGapConfig } from '@klamm/protocol/cluster-health'
import { replicaConfigs } from '@klamm/protocol/replica-health'
import { listOf } from '../../config/definition.ts'
import { kafka3TopicDefinitions } from '../../config/definitions.ts'
import { disownRecords } from '../autopilot/defaults.ts'
import { storedAutopilot } from '../autopilot/stored.ts'
import { replicaMarks } from '../autopilot/topic-policy.ts'
import type { MetadataImage } from '../image/image.ts'
import { configsBytes } from '../image/image-bytes.ts'
import { acceptedConfigs } from '../image/queue-origin.ts'
import type { ConfigRecord, MetadataRecord } from '../records/records.ts'
import { nextBrokerIdConfig } from './broker-ids.ts'
import {
  configDefinition,
  problemWithBrokerConfigs,
  problemWithConfigName,
  problemWithConfigValue,
  problemWithGroupConfigs,
  problemWithListenerConfigs,
  problemWithTopicConfigs,
} from './config-schema.ts'
import { problemWithRevision, withOverrides } from './declared-settings.ts'
import { MetadataRoom } from './metadata-room.ts'
import { recordsAfterMinIsrChange } from './min-isr.ts'
import { problemWithQueueConfigs } from './queue-configs.ts'
import { problemWithSchemaConfigs } from './schema-store.ts'
import { type ControllerState, layersOf, noError, refused, repeated } from './state.ts'
import { problemWithTierConfigs, removedTiers } from './tiers.ts'
import { problemWithTopicName } from './topic-names.ts'
import type {
  AlteredResource,
  ConfigChange,
  ConfigResource,
  ItemResult,
  Outcome,
  ResourceChange,
  ResourceReplacement,
} from './types.ts'

/** The config values that one resource has after the requested changes, or an error. */
type NewValues =
  | { readonly kind: 'values'; readonly values: ReadonlyMap<string, string> }
  | { readonly kind: 'refused'; readonly result: ItemResult }

/**
 * Returns one result per resource, in order. The changes to one resource are atomic: either all of
 * them are applied or none is.
 */
export function incrementalAlterConfigs(
  state: ControllerState,
  resources: readonly ResourceChange[],
  validateOnly: boolean,
): Outcome<readonly AlteredResource[]> {
  const outcome = alter(state, resources, validateOnly, resource => changedValues(state, resource))
  const defaults = resources.find(({ type, name }, i) => {
    return type === 'broker' && name === '' && outcome.reply[i]?.error === 'NONE'
  })
  if (validateOnly || defaults === undefined) return outcome
  const names = defaults.changes.map(({ name }) => name)
  return { ...outcome, records: [...outcome.records, ...disownRecords(state, names)] }
}

export function alterConfigs(
  state: ControllerState,
  resources: readonly ResourceReplacement[],
  validateOnly: boolean,
): Outcome<readonly AlteredResource[]> {
  return alter(state, resources, validateOnly, resource => replacedValues(state, resource))
}

function alter<R extends ConfigResource>(
  state: ControllerState,
  resources: readonly R[],
  validateOnly: boolean,
  valuesOf: (resource: R) => NewValues,
): Outcome<readonly AlteredResource[]> {
  const records: ConfigRecord[] = []
  const room = new MetadataRoom(state)
  const keyOf = ({ type, name }: ConfigResource): string => `${type} ${name}`
  const twice = repeated(resources.map(keyOf))
  const reply = resources.map((resource): AlteredResource => {
    const { type, name } = resource
    const problem = twice.has(keyOf(resource))
      ? refused('INVALID_REQUEST', 'Each resource must appear at most once.')
      : problemWithResource(state, resource)
    if (problem !== undefined) return { type, name, ...problem }
    const next = valuesOf(resource)
    if (next.kind === 'refused') return { type, name, ...next.result }
    const before = state.image.configs.of(type, name)
    const values =
      type === 'topic'
        ? acceptedConfigs(state.image, name, next.values)
        : withOverrides(before, next.values)
    const conflict =
      problemWithRevision(before, values) ??
      conflictWith(state, resource, values) ??
      room.take(configsBytes(name, values) - configsBytes(name, before))
    if (conflict !== undefined) return { type, name, ...conflict }
    for (const record of changedConfigRecords(state.image, resource, values)) records.push(record)
    return { type, name, ...noError }
  })
  if (validateOnly) return { records: [], reply }
  const all: MetadataRecord[] = [...records, ...removedTiers(state.image, records)]
  for (const record of recordsAfterMinIsrChange(state, records)) all.push(record)
  return { records: all, reply }
}

/** Validates the new config values of a resource together, to find conflicts between them. */
function conflictWith(
  state: ControllerState,
  { type, name }: ConfigResource,
  values: ReadonlyMap<string, string>,
): ItemResult | undefined {
  if (type === 'topic' || type === 'group') {
    const problem =
      type === 'topic'
        ? (problemWithTopicConfigs(values, layersOf(state), state.image.configs.of(type, name)) ??
          problemWithTierConfigs(state, name, values) ??
          problemWithSchemaConfigs(state, name, values))
        : problemWithGroupConfigs(values, state.image.configs.of(type, name), layersOf(state))
    return problem ?? problemWithQueueConfigs(state, { type, name }, values)
  }
  if (type !== 'broker') return undefined
  return (
    problemWithBrokerConfigs(name, values, layersOf(state)) ??
    problemWithListenerConfigs(state, name, values)
  )
}

function problemWithResource(
  { image }: ControllerState,
  { type, name }: ConfigResource,
): ItemResult | undefined {
  switch (type) {
    case 'topic':
      if (name === '') return refused('INVALID_REQUEST', 'Default topic resources are not allowed.')
      if (image.topics.byName(name) !== undefined) return undefined
      return problemWithTopicName(name) !== undefined
        ? refused('INVALID_TOPIC_EXCEPTION', `'${name}' is not a valid topic name.`)
        : refused('UNKNOWN_TOPIC_OR_PARTITION', `The topic '${name}' does not exist.`)
    case 'broker':
      if (name === '') return undefined
      if (!/^\d{1,10}$/.test(name)) {
        return refused('INVALID_REQUEST', `Invalid broker name ${name}: must be a broker id.`)
      }
      if (image.cluster.broker(Number(name)) !== undefined && `${Number(name)}` === name) {
        return undefined
      }
      return refused('BROKER_ID_NOT_REGISTERED', `Broker ${name} is not registered.`)
    case 'group':
      if (name !== '') return undefined
      return refused('INVALID_REQUEST', 'Default group resources are not allowed.')
    case 'clientMetrics':
      return refused('INVALID_REQUEST', 'Client metrics are not supported.')
  }
}

function changedValues({ image }: ControllerState, resource: ResourceChange): NewValues {
  const values = new Map(image.configs.of(resource.type, resource.name))
  const seen = new Set<string>()
  for (const change of resource.changes) {
    if (seen.has(change.name)) {
      return refusal(refused('INVALID_REQUEST', 'Error due to duplicate config keys'))
    }
    seen.add(change.name)
    if (change.operation === 'delete') {
      values.delete(change.name)
      continue
    }
    const problem = applyConfigChange(resource, change, values)
    if (problem !== undefined) return refusal(problem)
  }
  return { kind: 'values', values }
}

/** Applies the change to `values`, or returns an error. */
function applyConfigChange(
  resource: ConfigResource,
  { name, operation, value }: ConfigChange,
  values: Map<string, string>,
): ItemResult | undefined {
  if (value === undefined) return refused('INVALID_REQUEST', `Null value not supported: ${name}`)
  if (resource.type === 'topic' && operation === 'set' && kafka3TopicDefinitions.has(name)) {
    values.set(name, value)
    return undefined // `problemWithTopicConfigs` knows whether the cluster allows it.
  }
  const problem = problemWithConfigName(resource, name)
  if (problem !== undefined) return problem
  let next = value
  if (operation === 'append' || operation === 'subtract') {
    const definition = configDefinition(resource.type, name)
    if (definition?.type !== 'list') {
      const message = `Can't ${operation.toUpperCase()} to key ${name} because its type is not LIST.`
      return refused('INVALID_CONFIG', message)
    }
    const present = listOf(values.get(name) ?? definition.default ?? '')
    const given = listOf(value)
    const kept = present.filter(element => !given.includes(element))
    next = (operation === 'subtract' ? kept : merged(present, given)).join(',')
  }
  values.set(name, next)
  return problemWithConfigValue(resource.type, name, next)
}

function merged(present: readonly string[], given: readonly string[]): string[] {
  return [...present, ...given.filter(element => !present.includes(element))]
}

function replacedValues({ image }: ControllerState, resource: ResourceReplacement): NewValues {
  const values = new Map<string, string>()
  for (const { name, value } of resource.configs) {
    if (values.has(name)) {
      return refusal(refused('INVALID_REQUEST', 'Error due to duplicate config keys'))
    }
    const change = { name, operation: 'set', value } as const
    const problem = applyConfigChange(resource, change, values)
    if (problem !== undefined) return refusal(problem)
  }
  // A tool that replaces all configs does not mean to accept a loss of data, or to undo what the
  // autopilot has set.
  const { roles, defaults = {} } = storedAutopilot(image)
  for (const [name, value] of image.configs.of(resource.type, resource.name)) {
    const isPiloted =
      resource.type === 'broker' ? defaults[name] === value : replicaMarks.includes(name)
    const isKept =
      name === replicaConfigs.lost ||
      name === recoveryGapConfig ||
      (roles !== undefined && isPiloted)
    if (isKept && !values.has(name)) values.set(name, value)
  }
  return { kind: 'values', values }
}

/** Returns one metadata record for each config whose value changes. */
function changedConfigRecords(
  image: MetadataImage,
  { type, name: resourceName }: ConfigResource,
  values: ReadonlyMap<string, string>,
): ConfigRecord[] {
  const before = image.configs.of(type, resourceName)
  const names = [...new Set([...before.keys(), ...values.keys()])].sort()
  return names
    .filter(name => name !== nextBrokerIdConfig && before.get(name) !== values.get(name))
    .map(name => ({
      kind: 'config',
      resourceType: type,
      resourceName,
      name,
      value: values.get(name),
    }))
}

function refusal(result: ItemResult): NewValues {
  return { kind: 'refused', result }
}
