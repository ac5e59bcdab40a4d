// Recognizes the topics and groups that brokers and queues manage, and refuses the changes to them
// that would lose their state. The Kafka API allows these changes, as on Apache Kafka; the console
// and the CLI refuse them and name the command that does what the user probably wants.

import { type AdminCallOptions, KafkaError } from '@klamm/client'
import {
  type ClientCore,
  exists,
  queueNameOf,
  readableConfigs,
  type TopicRole,
  topicStates,
  topicsOf,
} from '@klamm/client/internal'
import { queueGroupConfigs, queueTopicConfigs } from '@klamm/protocol'
import { shellWord } from './core/shell-word.ts'
import { subscriptionOfGroup } from './subscriptions.ts'

export type TopicChange = 'create' | 'delete' | 'trim' | 'partitions' | 'produce' | 'benchmark'

export interface ManagedTopic {
  readonly topic: string
  /** Undefined for an internal topic. */
  readonly queue?: string
  readonly role: TopicRole | 'internal'
  /** True for a name that a queue reserves but does not use yet, such as its `.high` topic. */
  readonly isMissing: boolean
  /** Only the name suggests it, because ACLs hide the rest. */
  readonly isGuess?: boolean
  /** Whether it is a job store, whose retention deletes no job. */
  readonly isStore?: boolean
}

const auditTopic = '__audit_log'

/** An ordinary topic, which another registry can own, unless it has `schemaStoreConfig`. */
const schemasTopic = '_schemas'
const schemaStoreConfig = 'klamm.schema.registry'

const internalTopics = new Map([
  [
    '__consumer_offsets',
    {
      holds: 'the members and offsets of all groups',
      advice: 'to delete one group, run `klamm group delete GROUP --yes`',
    },
  ],
  [
    '__share_group_state',
    {
      holds: 'the progress of all share groups and queues',
      advice: 'run `klamm group delete GROUP --yes` or `klamm queue delete QUEUE --yes` instead',
    },
  ],
  [
    '__transaction_state',
    {
      holds: 'the state of all transactions',
      advice: 'to end one transaction, run `klamm txn abort ID --yes`',
    },
  ],
  [
    auditTopic,
    {
      holds: 'the audit log',
      advice: `to keep less of it, run \`klamm topic alter ${auditTopic} -c retention.ms=MS\``,
    },
  ],
  [
    schemasTopic,
    {
      holds: 'the schemas of the schema registry',
      advice: `to give them up, first run \`klamm topic alter ${schemasTopic} -c ${schemaStoreConfig}=false\``,
    },
  ],
])

const roleContents: Readonly<Record<TopicRole, string>> = {
  normal: 'the waiting jobs',
  high: 'the high-priority jobs',
  low: 'the low-priority jobs',
  later: 'the delayed jobs and schedulers',
  dead: 'the dead letters',
  events: 'the progress and results',
  control: 'the cancellations and redrives',
}

const verbs: Readonly<Record<TopicChange, string>> = {
  create: 'create topic',
  delete: 'delete topic',
  trim: 'delete records of topic',
  partitions: 'add partitions to topic',
  produce: 'produce to topic',
  benchmark: 'write benchmark records to topic',
}

/** Topic configs that tune replication and storage, without deleting or rejecting records. */
const harmlessConfigs =
  /^(min\.insync\.replicas|klamm\.(expected\.replicas|lost\.partitions)|(leader|follower)\.replication\.throttled\.replicas|(segment|flush)\..*|compression\..*|min\.cleanable\.dirty\.ratio)$/

/** Group configs that tie a queue's share group to its topics. */
const queueWiring: readonly string[] = [
  'share.auto.offset.reset',
  'share.isolation.level',
  'errors.deadletterqueue.topic.name',
  'errors.deadletterqueue.copy.record.enable',
  queueGroupConfigs.backoffTopic,
  queueGroupConfigs.priorityTopics,
]

/** The topic config whose value is the name of the queue, for the roles that have one. */
export const ownerConfigs: Partial<Record<TopicRole, string>> = {
  normal: queueTopicConfigs.queueGroup,
  high: queueTopicConfigs.queueGroup,
  low: queueTopicConfigs.queueGroup,
  later: queueTopicConfigs.scheduleTarget,
}

/** The main topic of the queue that a topic of this name would belong to, if that queue exists. */
export function placeOf(topic: string): { readonly queue: string; readonly role: TopicRole } {
  for (const [role, pattern] of Object.entries(topicsOf('*')) as [TopicRole, string][]) {
    const [prefix = '', suffix = ''] = pattern.split('*')
    const queue = topic.slice(prefix.length, topic.length - suffix.length)
    if (role !== 'normal' && queue !== '' && topic === prefix + queue + suffix)
      return { queue, role }
  }
  return { queue: topic, role: 'normal' }
}

/** Undefined for an ordinary topic, and for what is left of a queue that has lost its job topic. */
export async function findManagedTopic(
  core: ClientCore,
  topic: string,
  options?: AdminCallOptions,
): Promise<ManagedTopic | undefined> {
  if (
    internalTopics.has(topic) &&
    (topic !== schemasTopic || (await isSchemaStore(core, options)))
  ) {
    return { topic, role: 'internal', isMissing: false }
  }
  const { queue, role } = placeOf(topic)
  if (!/^([a-zA-Z0-9][\w.-]{0,199}|_[a-zA-Z0-9-]{1,236})$/.test(queue)) return undefined
  const address = { core, name: queue, topics: topicsOf(queue) }
  const states = await topicStates(address, options)
  const { normal, events, control } = states
  if (normal === 'missing') return undefined
  if (events === 'missing' && control === 'missing') return undefined
  const isQueue = exists(events) || exists(control)
  const managed = { topic, queue: queueNameOf(queue), role, isMissing: states[role] === 'missing' }
  const config = ownerConfigs[role]
  if (config === undefined || !exists(states[role])) return isQueue ? managed : undefined
  const [configs] = await readableConfigs(core, [{ type: 'topic', name: topic }], options?.signal)
  if (isQueue && role === 'normal') {
    return { ...managed, isStore: configs?.get(queueTopicConfigs.store)?.value === 'true' }
  }
  // Either ACLs hide the topics by which a queue is recognized, or this could be an ordinary topic
  // that has taken one of the queue's names. Its configs tell, if the user may read them.
  const isOwned =
    configs === undefined ? isQueue || role === 'later' : configs.get(config)?.value === queue
  return isOwned ? { ...managed, isGuess: configs === undefined && !isQueue } : undefined
}

async function isSchemaStore(core: ClientCore, options?: AdminCallOptions): Promise<boolean> {
  const resource = { type: 'topic', name: schemasTopic } as const
  const [configs] = await readableConfigs(core, [resource], options?.signal).catch(error => {
    if (KafkaError.is(error) && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') return []
    throw error
  })
  return configs?.get(schemaStoreConfig)?.value === 'true'
}

/** Why the change is refused, and what to do instead; undefined if it is allowed. */
export function refusalOf(managed: ManagedTopic, change: TopicChange): string | undefined {
  const { topic, queue = '', role, isMissing } = managed
  if (isMissing) {
    if (change !== 'create' && change !== 'produce') return undefined
    const advice = `to add a job, run \`klamm queue add ${shellWord(queue)}\``
    return `cannot ${verbs[change]} ${topic}: the name is reserved for queue ${queue}; ${advice}`
  }
  // Any producer may add a job by writing to a topic that workers read.
  if (change === 'create' || (change === 'produce' && holdsDueJobs(role))) return undefined
  if (change === 'produce' && managed.isGuess) return undefined
  return `cannot ${verbs[change]} ${topic}: ${purposeOf(managed)}; ${adviceOf(managed, change)}`
}

export function configRefusalOf(managed: ManagedTopic, config: string): string | undefined {
  const { topic, queue = '', role, isMissing } = managed
  // The brokers refuse the configs that would lose schemas.
  if (topic === schemasTopic) return undefined
  const isRetention = config.startsWith('retention.')
  const mayExpire = topic === auditTopic || role === 'events' || managed.isStore === true
  if (isMissing || harmlessConfigs.test(config) || (isRetention && mayExpire)) return undefined
  const advice =
    role === 'dead' && isRetention
      ? `run \`klamm queue alter ${shellWord(queue)} --dead-letter-retention DURATION\` instead`
      : adviceOf(managed, 'trim')
  return `cannot change ${config} of topic ${topic}: ${purposeOf(managed)}, which the change could lose or reject; ${advice}`
}

export function holdsDueJobs(role: ManagedTopic['role']): boolean {
  return role === 'normal' || role === 'high' || role === 'low'
}

function purposeOf({ topic, queue, role }: ManagedTopic): string {
  return role === 'internal'
    ? `it is an internal topic with ${internalTopics.get(topic)?.holds}`
    : `it holds ${roleContents[role]} of queue ${queue}`
}

function adviceOf({ topic, queue = '', role }: ManagedTopic, change: TopicChange): string {
  if (change === 'benchmark') return 'omit --topic to use a temporary topic'
  if (role === 'internal') {
    if (change === 'produce') return 'only brokers write to it'
    if (change === 'partitions') return 'its number of partitions is fixed when it is created'
    return `${internalTopics.get(topic)?.advice}`
  }
  if (change === 'produce') return `to add a job, run \`klamm queue add ${shellWord(queue)}\``
  if (change === 'partitions') {
    return `to add partitions to the queue, run \`klamm queue alter ${shellWord(queue)} --partitions COUNT\``
  }
  return role === 'dead'
    ? `to delete dead letters, run \`klamm queue discard ${shellWord(queue)} --all --yes\`; ${deleteAdvice(queue)}`
    : `to cancel a job, run \`klamm queue cancel ${shellWord(queue)} ID\`; ${deleteAdvice(queue)}`
}

function deleteAdvice(queue: string): string {
  return `to delete the whole queue, run \`klamm queue delete ${shellWord(queue)} --yes\``
}

/** Rejects with POLICY_VIOLATION if one of the changes, or a change of `configs`, is refused. */
export async function checkTopicChange(
  core: ClientCore,
  topic: string,
  wanted: { readonly change?: TopicChange | undefined; readonly configs?: readonly string[] },
  options?: AdminCallOptions,
): Promise<void> {
  const managed = await findManagedTopic(core, topic, options)
  if (managed === undefined) return
  const { change, configs = [] } = wanted
  refuse(change && refusalOf(managed, change))
  for (const config of configs) refuse(configRefusalOf(managed, config))
}

/** The name of the queue whose workers are in this group, if any. */
export async function queueOfGroup(
  core: ClientCore,
  groupId: string,
  options?: AdminCallOptions,
): Promise<string | undefined> {
  if (placeOf(groupId).role !== 'normal') return undefined
  return (await findManagedTopic(core, groupId, options))?.queue
}

type GroupChange = 'delete' | 'reset' | 'join' | { readonly configs: readonly string[] }

/** Rejects with POLICY_VIOLATION if the group is that of a queue, and the change would harm it. */
export async function checkGroupChange(
  core: ClientCore,
  groupId: string,
  change: GroupChange,
  options?: AdminCallOptions,
): Promise<void> {
  const subscription = typeof change === 'string' && (await subscriptionOfGroup(core, groupId))
  if (subscription && subscription.error === undefined) {
    const advice = {
      join: 'choose another group',
      reset: `run \`klamm subscription replay ${shellWord(groupId)} --from TIME\``,
      delete: `run \`klamm subscription delete ${shellWord(groupId)}\``,
    }[change]
    refuse(`the group ${groupId} only shows the lag of a subscription; ${advice}`)
  }
  const config =
    typeof change === 'object' && change.configs.find(name => queueWiring.includes(name))
  const queue = config === undefined ? undefined : await queueOfGroup(core, groupId, options)
  if (queue === undefined) return
  const verb = config
    ? `change ${config} of`
    : { delete: 'delete', reset: 'reset the offsets of', join: 'consume as' }[`${change}`]
  const advice =
    change === 'join'
      ? `choose another group, or show the jobs with \`klamm queue peek ${shellWord(queue)}\``
      : `to cancel a job, run \`klamm queue cancel ${shellWord(queue)} ID\`; ${deleteAdvice(queue)}`
  refuse(
    `cannot ${verb} group ${groupId}: it records which jobs of queue ${queue} have run; ${advice}`,
  )
}

function refuse(refusal: string | undefined): void {
  if (refusal !== undefined) throw new KafkaError('POLICY_VIOLATION', refusal)
}
