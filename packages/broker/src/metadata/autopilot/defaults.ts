// Makes default.replication.factor and min.insync.replicas follow the number of data brokers,
// unless a user has set them. They are set cluster-wide, so all brokers change them together.

import { brokerValue } from '../../config/effective.ts'
import { epochBumpRecord } from '../controller/alter-partition.ts'
import { recordsAfterMinIsrChange } from '../controller/min-isr.ts'
import { type ControllerState, layersOf } from '../controller/state.ts'
import { shareStateTopic, transactionsTopic } from '../controller/topic-names.ts'
import { type ConfigRecord, type MetadataRecord, noLeader } from '../records/records.ts'
import { configRecord, type Decision, storedAutopilot, storedRecords } from './stored.ts'
import { fullReplication, topicPolicy, usersValue } from './topic-policy.ts'

const minIsr = 'min.insync.replicas'
const factor = 'default.replication.factor'

/** The key in the stored defaults for the autopilot's min ISR, which may apply to no config. */
const level = 'level'

/** The internal topics that are created with a min.insync.replicas of their own, from a config. */
const internalMinIsrConfigs: ReadonlyMap<string, string> = new Map([
  [transactionsTopic, 'transaction.state.log.min.isr'],
  [shareStateTopic, 'share.coordinator.state.topic.min.isr'],
])

/** Why fewer than three brokers store data, if they do. */
export interface Shrinkage {
  /** The cluster has had three data brokers, and still expects them. */
  readonly isShort: boolean
  /** A data broker has announced that it goes, or an operator has removed it. */
  readonly isAnnounced: boolean
}

export function followDefaults(
  state: ControllerState,
  dataCount: number,
  { isShort, isAnnounced }: Shrinkage,
): { readonly records: readonly MetadataRecord[]; readonly decisions: readonly Decision[] } {
  const { image } = state
  const layers = layersOf(state)
  const before = storedAutopilot(image).defaults ?? {}
  // A min ISR of 2 waits for the copies, and then stays while replicas lag: that is its purpose.
  const wasTwo = (before[level] ?? brokerValue(minIsr, layers)) === '2'
  // A loss never lowers it (PILOT-8). Two brokers that are meant to be two must be able to restart.
  const wantsTwo = dataCount >= fullReplication || (dataCount === 2 && isShort)
  const keepsTwo = wasTwo && (wantsTwo || (dataCount === 2 && !isAnnounced && level in before))
  const isTwo = keepsTwo || (wantsTwo && isFullyReplicated(state, dataCount))
  const values = {
    [factor]: `${Math.min(dataCount, fullReplication)}`,
    [minIsr]: isTwo ? '2' : '1',
  }
  const defaults: Record<string, string> = { [level]: values[minIsr] }
  const configs: ConfigRecord[] = []
  const decisions: Decision[] = []
  for (const [name, wanted] of Object.entries(values)) {
    const dynamic = layers.brokerDefault.get(name)
    // A value that the autopilot has not set is a user's.
    if (dynamic !== undefined && dynamic !== before[name]) continue
    const value = usersValue(state, name) === undefined ? wanted : undefined
    if (value !== undefined) defaults[name] = value
    if (value === dynamic) continue
    configs.push(configRecord('broker', '', name, value))
    if (value === undefined || value === brokerValue(name, layers)) continue
    const brokers = dataCount === 1 ? '1 broker stores' : `${dataCount} brokers store`
    decisions.push({ action: `${name} is ${value}`, reason: `${brokers} data` })
  }
  for (const [topic, config] of internalMinIsrConfigs) {
    const value = image.configs.of('topic', topic).get(minIsr)
    const isOurs = value === (before[level] ?? '2') && usersValue(state, config) === undefined
    if (isOurs && value !== values[minIsr]) {
      configs.push(configRecord('topic', topic, minIsr, values[minIsr]))
    }
  }
  const isRaise = configs.some(({ name, value }) => name === minIsr && value !== '1')
  const elrChanges = recordsAfterMinIsrChange(state, configs)
  const bumps = isRaise ? epochBumps(state, elrChanges) : []
  return {
    records: [...configs, ...elrChanges, ...bumps, ...storedRecords(image, { defaults })],
    decisions,
  }
}

/** The min.insync.replicas for a new internal topic, or undefined to keep the requested one. */
export function internalMinIsr(state: ControllerState, topic: string): string | undefined {
  const config = internalMinIsrConfigs.get(topic)
  if (config === undefined || usersValue(state, config) !== undefined) return undefined
  return storedAutopilot(state.image).defaults?.[level]
}

/** The records that hand a default over to a user who sets it, even to the value that it has. */
export function disownRecords(state: ControllerState, names: readonly string[]): ConfigRecord[] {
  const { defaults } = storedAutopilot(state.image)
  if (defaults === undefined) return []
  const kept = Object.entries(defaults).filter(([name]) => !names.includes(name))
  return storedRecords(state.image, { defaults: Object.fromEntries(kept) })
}

/** Whether every partition with a leader would accept writes with a min ISR of 2 (PILOT-3). */
function isFullyReplicated(state: ControllerState, dataCount: number): boolean {
  for (const { name, partitions } of state.image.topics.values()) {
    const wanted = Math.min(topicPolicy(state, name).wanted, fullReplication, dataCount)
    for (const { leader, replicas, addingReplicas, isr } of partitions) {
      if (leader === noLeader) continue
      const count = replicas.length - addingReplicas.length
      if (count < wanted || isr.length < Math.min(2, count)) return false
    }
  }
  return true
}

/**
 * A leader that has not seen the higher min ISR could shrink its ISR and then commit alone, while
 * the controller lists the other replicas as eligible. A new partition epoch makes that proposal
 * stale until the leader has applied this entry.
 */
function epochBumps(
  { image, options }: ControllerState,
  changed: readonly { readonly topicId: string; readonly partitionIndex: number }[],
): MetadataRecord[] {
  const skipped = new Set(changed.map(each => `${each.topicId}/${each.partitionIndex}`))
  return [...image.topics.values()]
    .flatMap(({ id, partitions }) =>
      partitions.flatMap(({ isr }, index) =>
        isr.length < 2 || skipped.has(`${id}/${index}`) ? [] : epochBumpRecord(id, index),
      ),
    )
    .slice(0, options.maxRecordsPerOperation)
}
