// Creates, updates, lists and deletes the topics and configs of queues. Every step is idempotent,
// so several processes can open a new queue at once, or finish an interrupted setup.
//
// The order of the steps matters:
// - The dead letter topic comes first. Other processes recognize a queue by this topic.
// - The share group's configs come before the topics that hold the jobs. Otherwise a broker could
//   see such a topic before it knows that the group must start at the earliest offset.

import { queueGroupConfigs, queueTopicConfigs } from '@klamm/protocol'
import { alterConfigs, type ConfigEntry, type ConfigsToAlter } from '../../admin/configs.ts'
import { listTopics } from '../../admin/describe-topics.ts'
import { deleteGroups, describeGroups } from '../../admin/groups.ts'
import { type AdminCallOptions, settleOne } from '../../admin/retry-loop.ts'
import { describeShareGroups } from '../../admin/share-groups.ts'
import { createPartitions, createTopics, deleteTopics, type NewTopic } from '../../admin/topics.ts'
import type { ClientCore } from '../../core.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { unlessAborted } from '../../network/with-timeout.ts'
import { formatValue } from '../../option-checks.ts'
import {
  exists,
  type FoundQueue,
  findQueue,
  notFound,
  type QueueContext,
  readableConfigs,
  type TopicRole,
  type TopicStates,
  topicStates,
} from '../cluster/stored-queue.ts'
import {
  escapedTopicOf,
  eventsSuffix,
  isPlainName,
  maxTopicLength,
  queueNameOf,
  topicsOf,
} from '../common/topics.ts'
import { hasCode, isDenied, needsKlamm } from '../errors/errors.ts'
import {
  type Configs,
  givenGroupConfigs,
  isOrdered,
  type QueueOrder,
  type StoredConfigs,
  storeOnlySetting,
} from '../options/settings.ts'
import type { QueueOptions, SettingOptions } from '../types/types.ts'
import { baseGroupConfigs, topicConfigs } from './base-configs.ts'
import {
  checkConflicts,
  outgrowsConcurrency,
  type Problems,
  withoutConflicts,
  workerRefusal,
} from './conflicts.ts'
import { type Declaring, warnOf } from './declaring.ts'
import {
  foreignRoles,
  planTakeover,
  type Stored,
  type Takeover,
  takeOverTopics,
} from './existing-topics.ts'
import { migrate, notMigrated, resumeMigration, wasShareGroup } from './migration/migration.ts'
import { declareSettings, irreversiblePart, orderOf, warnOfDirectOverride } from './opening-rule.ts'
import { setDeadLetterRetention, setRetention } from './topic-retention.ts'
import { copyRules, isJobStore, summariesOf } from './upkeep.ts'

type SetupOptions = SettingOptions &
  Pick<
    QueueOptions,
    'create' | 'signal' | 'migrates' | 'state' | 'takeOver' | 'build' | 'isOverride'
  > & {
    readonly isBullmq?: boolean
  }

export interface OpenedQueue {
  readonly order: QueueOrder
  /** Undefined on Apache Kafka, and for an opening that declares nothing. */
  readonly declaring?: Declaring | undefined
  readonly workerRefusal?: string | undefined
}

/** Finds a queue's topics, or chooses them for a new queue. */
export async function locate(
  core: ClientCore,
  name: string,
  options: SetupOptions,
): Promise<FoundQueue> {
  const { signal, create = true } = options
  const found = await findQueue(core, name, signal)
  if (!found.isKlamm && !isPlainName(name)) {
    const rule = "1 to 200 letters, digits, '.', '_' or '-', starting with a letter or digit"
    throw invalid(`the name of a queue must be ${rule}, got ${formatValue(name)}`)
  }
  const escaped = escapedTopicOf(name)
  const mayEscape = found.topics.normal === name && escaped.length <= maxTopicLength
  if (!create || !mayEscape || !found.isKlamm) return found
  return (await collides(found, signal)) ? { ...found, topics: topicsOf(escaped) } : found
}

/** Kafka refuses a topic that differs from an existing one only in `.` and `_`. */
async function collides(queue: FoundQueue, signal: AbortSignal | undefined): Promise<boolean> {
  if ((await topicStates(queue, { signal })).normal !== 'missing') return false
  const topics = Object.values(queue.topics).map(topic => ({ topic, replicationFactor: 1 }))
  const request = { topics, validateOnly: true }
  const results = await createTopics(queue.core, request, { signal, failures: 'return' })
  return results.some(({ error }) => hasCode(error, 'INVALID_TOPIC_EXCEPTION'))
}

export async function setUp(
  context: QueueContext,
  wanted: SetupOptions,
  isFirstTry = true,
): Promise<OpenedQueue> {
  const { core, topics, isKlamm } = context
  const addsState = wanted.state !== undefined && wanted.create !== false
  if (addsState && !isKlamm) throw needsKlamm('the queue option state')
  const asked = addsState ? { ...wanted, ordered: true } : wanted
  const { signal, create = true } = asked
  const stored = await readStored(context, create, signal)
  const { states, configs } = stored
  const isNew = states.normal === 'missing'
  const isPlain = foreignRoles(context, stored).includes('normal')
  const problems: Problems = {}
  const isLenient = asked.build !== undefined && create && !isNew && !isPlain
  const options = isLenient ? withoutConflicts(context, stored, asked, problems) : asked
  const declares = isKlamm && create && options.isBullmq !== true
  const takeover = await planTakeover(context, stored, { ...options, createsStore: declares })
  if (isKlamm && !isNew && !isPlain) await requireStore(context, configs.normal, options)
  const setting = isKlamm ? undefined : storeOnlySetting(options)
  if (setting !== undefined) throw needsKlamm(`the queue option ${setting}`)
  const hasRecord = isKlamm && configs.group !== undefined
  const usesRule = hasRecord && !isNew && !isPlain
  const direct = usesRule ? irreversiblePart(options) : options
  const given = givenGroupConfigs(topics, direct, isKlamm)
  if (addsState) given[queueGroupConfigs.state] = true
  const order = orderOf(stored, asked, direct)
  const growsLater =
    create &&
    ((options.ordered === false && order.isOrdered === true) ||
      (usesRule && !addsState && outgrowsConcurrency(stored, options.partitions)))
  if (create) {
    if (!isLenient) checkConflicts(context, stored, options)
    const { deadLetterRetention } = direct
    const partitions = growsLater ? undefined : options.partitions
    const changes = { ...options, deadLetterRetention, partitions, takeover }
    await apply(context, stored, given, changes, asked.build === undefined ? undefined : problems)
  }
  for (const [setting, problem] of Object.entries(problems)) {
    warnOf(context, `${setting} could not be applied: ${problem}`)
  }
  if (!usesRule) warnOfDirectOverride(context, options)
  if (declares && isFirstTry && (isNew || states.later === 'missing')) {
    // A producer may have created a topic in the meantime.
    const roles = foreignRoles(context, await readStored(context, true, signal))
    if (roles.some(role => !takeover.roles.includes(role))) return setUp(context, wanted, false)
  }
  if (!isKlamm) return { order }
  // Another process may have created the topic first.
  if (isNew) await requireStore(context, undefined, options)
  if (takeover.hasWorked) await unlessAborted(resumeMigration(context), signal)
  await setRetention(context, direct, configs.normal)
  await core.metadata.topic(topics.normal, { signal })
  const opening = { stored, usesRule, asked, problems, order }
  const declaring = declares ? await declareSettings(context, options, opening) : undefined
  if (growsLater) await growAfterRule(context, order, { ...options, takeover }, problems)
  return { order, declaring, workerRefusal: workerRefusal(stored, problems) }
}

/** Migrates a queue that is a share group. Without the `configs` of its topic, asks its leader. */
async function requireStore(
  context: QueueContext,
  configs: StoredConfigs | undefined,
  { isBullmq, migrates = true, signal }: SetupOptions,
): Promise<void> {
  const isStore = configs
    ? configs.get(queueTopicConfigs.store)?.value === 'true'
    : await isJobStore(context, signal)
  if (isStore) {
    if (migrates && wasShareGroup(configs)) await unlessAborted(resumeMigration(context), signal)
  } else if (isBullmq) {
    const problem = `the queue ${context.name} exists, but was not created for BullMQ`
    throw new KafkaError('INVALID_REQUEST', `${problem}; choose another name or prefix`)
  } else if (migrates) await unlessAborted(migrate(context), signal)
  else throw notMigrated(context.name)
}

type Changes = SetupOptions & { readonly takeover: Takeover }

/** With `problems`, a setting that is refused is noted there, unless jobs depend on it. */
async function apply(
  context: QueueContext,
  stored: Stored,
  given: Configs,
  options: Changes,
  problems: Problems | undefined,
): Promise<void> {
  const { core, topics, isKlamm } = context
  const { states, configs } = stored
  const { signal } = options
  const ordered = options.ordered ?? (configs.group !== undefined && isOrdered(configs.group))
  const tolerate = (setting: string) => (error: unknown) => {
    if (!problems || !isTolerable(error)) throw error
    problems[setting] = error.message
  }
  const isNew = states.normal === 'missing'
  if (isNew || options.takeover.roles.includes('normal')) await checkGroupIsFree(context, signal)
  await createMissing(context, states, ['dead'], options)
  const base = baseGroupConfigs(topics, isKlamm)
  const changes = isNew
    ? { ...base, ...given }
    : { ...unset(base, configs.group), ...differing(given, configs.group) }
  const change = (changed: Configs): Promise<void> =>
    configs.group === undefined && !isNew
      ? alterIfAllowed(context, changed, signal)
      : alter(core, [{ type: 'group', name: topics.normal, configs: changed }], signal)
  // A queue with state cannot get more partitions, so one that is about to grow gets it afterwards.
  const { [queueGroupConfigs.state]: state, ...others } = changes
  const grows = exists(states.normal) && states.normal.length < (options.partitions ?? 0)
  const isNeeded =
    isNew ||
    options.takeover.roles.length > 0 ||
    state !== undefined ||
    changes[queueGroupConfigs.ordered] === true
  await change(grows ? others : changes).catch(isNeeded ? undefined : tolerate('the settings'))
  if (isKlamm) {
    await createMissing(context, states, ['normal', 'events'], options)
    await createMissing(context, states, ['later'], options)
  } else await createMissing(context, states, ['normal', 'events', 'control'], options)
  if (options.takeover.roles.length > 0) await takeOverTopics(context, options.takeover, { signal })
  if (options.priorities === true)
    await createMissing(context, states, ['high', 'low'], options).catch(tolerate('priorities'))
  // Once it has state, no later opening could add them.
  await growPartitions(context, ordered, options).catch(
    state === undefined ? tolerate('partitions') : undefined,
  )
  if (grows && state !== undefined) await change({ [queueGroupConfigs.state]: state })
  await setDeadLetterRetention(context, stored, options).catch(tolerate('deadLetterRetention'))
}

async function readStored(
  context: QueueContext,
  create: boolean,
  signal: AbortSignal | undefined,
): Promise<Stored> {
  const { core, name, topics } = context
  // A broker may not have the metadata of a new queue yet, so retry briefly on an unknown topic.
  const states = await settleOne(core, `opening queue ${name}`, { signal }, async () => {
    const found = await topicStates(context, { signal })
    if (found.normal === 'missing' && !create) throw notFound(name)
    return found
  })
  if (states.normal === 'denied') {
    const message = `cannot open queue ${name}: not authorized to read or write the topic ${topics.normal}`
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message, { topic: topics.normal })
  }
  const roles = (Object.keys(states) as (keyof TopicStates)[]).filter(role => exists(states[role]))
  const resources = roles.map(role => ({ type: 'topic' as const, name: topics[role] }))
  const [group, ...ofTopics] = await readableConfigs(
    core,
    [{ type: 'group', name: topics.normal }, ...resources],
    signal,
  )
  const configs = Object.fromEntries(roles.map((role, i) => [role, ofTopics[i]]))
  return { states, configs: { ...configs, group } }
}

async function checkGroupIsFree(context: QueueContext, signal?: AbortSignal): Promise<void> {
  const { core } = context
  const name = context.topics.normal
  const [result] = await describeGroups(core, [name], { signal, failures: 'return' })
  const { value, error } = result ?? {}
  if (error !== undefined && !hasCode(error, 'GROUP_ID_NOT_FOUND') && !isDenied(error)) throw error
  const [share] = await describeShareGroups(core, [name], { signal, failures: 'return' })
  // A share group with the queue's name is a conflict only if some member does not subscribe to the
  // queue's topic. Another process may have just created this queue and started workers, and those
  // workers must not count as a conflict.
  const isShared = share?.value?.members.some(({ topics }) => !topics.includes(name)) === true
  if (!isShared && (value === undefined || value.state === 'Dead')) return
  const kind = isShared ? 'share group that consumes other topics' : 'consumer group'
  const problem = `the queue needs the group id ${name}, but that id belongs to a ${kind}`
  throw invalid(
    `cannot create queue ${context.name}: ${problem}; choose another name, or delete the group`,
  )
}

async function createMissing(
  context: QueueContext,
  states: TopicStates,
  roles: readonly TopicRole[],
  { partitions = 1, replicationFactor, signal, isBullmq }: Changes,
): Promise<void> {
  const { core, name, topics, isKlamm } = context
  const isNew = states.normal === 'missing'
  // If the user is not authorized to describe a topic, the topic may or may not exist. For a new
  // queue, try to create the topic anyway. If that is denied too, the error names the topic.
  const missing = roles.filter(
    role => states[role] === 'missing' || (isNew && states[role] === 'denied'),
  )
  if (missing.length === 0) return
  const configs = topicConfigs(topics, isKlamm)
  if (isKlamm) {
    const named = name === topics.normal ? {} : { [queueTopicConfigs.name]: name }
    const kind = isBullmq ? { [queueTopicConfigs.bullmq]: true } : {}
    configs.normal = { ...configs.normal, [queueTopicConfigs.store]: true, ...named, ...kind }
  }
  const newTopic = async (role: TopicRole): Promise<NewTopic> => {
    const topic = { topic: topics[role], configs: configs[role] }
    if (role !== 'high' && role !== 'low') {
      const numPartitions = { normal: partitions, control: 2 }[role as string] ?? 1
      return { ...topic, numPartitions, replicationFactor }
    }
    // With the same replicas, a priority topic is available whenever the store is.
    const normal = await core.metadata.topic(topics.normal, { signal })
    return { ...topic, replicaAssignment: normal.partitions }
  }
  const request = { topics: await Promise.all(missing.map(newTopic)), ifNotExists: true }
  await createTopics(core, request, { signal })
}

/** Only the rule's decision shows whether `ordered` and `concurrency` allow more partitions. */
async function growAfterRule(
  context: QueueContext,
  order: QueueOrder,
  options: Changes,
  problems: Problems,
): Promise<void> {
  try {
    await growPartitions(context, order.isOrdered !== false, options)
  } catch (error) {
    if (options.build === undefined || !isTolerable(error)) throw error
    problems.partitions = error.message
    warnOf(context, `partitions could not be applied: ${error.message}`)
  }
}

function isTolerable(error: unknown): error is KafkaError {
  return KafkaError.is(error) && !['ERR_CLOSED', 'ERR_ABORTED'].includes(error.code)
}

async function growPartitions(
  context: QueueContext,
  ordered: boolean,
  { partitions: count, signal }: Changes,
): Promise<void> {
  if (count === undefined) return
  const { core, name, topics, isKlamm } = context
  const states = await topicStates(context, { signal })
  const roles = isKlamm ? (['normal', 'high', 'low'] as const) : (['normal'] as const)
  const small = roles.filter(role => exists(states[role]) && states[role].length < count)
  if (small.length === 0) return
  if (ordered && (await holdsJobs(context))) {
    const problem = 'the queue has ordered: true and still holds jobs, which could run out of order'
    throw invalid(`cannot increase the partitions of queue ${name} to ${count}: ${problem}`)
  }
  const topicPartitions = small.map(role => ({ topic: topics[role], count }))
  const results = await createPartitions(core, { topicPartitions }, { signal, failures: 'return' })
  // INVALID_PARTITIONS means that another process has added the partitions in the meantime.
  throwUnless(results, 'INVALID_PARTITIONS')
  if (!isKlamm || !exists(states.normal)) return
  await settleOne(core, `adding partitions to queue ${name}`, { signal }, async () => {
    const [topic] = await core.metadata.topics([topics.normal], { signal })
    if ((topic?.partitions.length ?? 0) >= count) return
    throw new KafkaError('LEADER_NOT_AVAILABLE', `the new partitions of ${name} are not known yet`)
  })
  await copyRules(context, states.normal.length)
}

async function holdsJobs(context: QueueContext): Promise<boolean> {
  return (await summariesOf(context)).some(({ counts, schedulers }) => {
    const { waiting, active, delayed, blocked, suspended } = counts
    return waiting + active + delayed + blocked + suspended + schedulers > 0
  })
}

async function alter(
  core: ClientCore,
  resources: readonly ConfigsToAlter[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const changed = resources.filter(({ configs }) => Object.keys(configs).length > 0)
  if (changed.length > 0) await alterConfigs(core, { resources: changed }, { signal })
}

/**
 * Alters the group configs, and continues if access is denied. Several services often share the
 * code that opens a queue, although not all of them have permission to configure the queue.
 */
async function alterIfAllowed(
  { core, name, topics }: QueueContext,
  configs: Configs,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await alter(core, [{ type: 'group', name: topics.normal, configs }], signal)
  } catch (error) {
    if (!isDenied(error)) throw error
    const message =
      'not authorized to read or change the configs of the queue: ' +
      'using its stored settings and ignoring the given ones'
    core.env.log.warn(message, { queue: name })
  }
}

function unset(configs: Configs, stored: StoredConfigs | undefined): Configs {
  if (stored === undefined) return {}
  const entries = Object.entries(configs)
  return Object.fromEntries(entries.filter(([name]) => stored.get(name)?.source !== 'group'))
}

function differing(configs: Configs, stored: StoredConfigs | undefined): Configs {
  const isSame = ([name, value]: [string, unknown]): boolean => {
    const text = stored?.get(name)?.value
    return (
      text !== undefined &&
      (typeof value === 'number' ? Number(text) === value : text === `${value}`)
    )
  }
  return Object.fromEntries(Object.entries(configs).filter(entry => !isSame(entry)))
}

function throwUnless(
  results: readonly { readonly error?: KafkaError | undefined }[],
  code: KafkaError['code'],
): void {
  for (const { error } of results) if (error !== undefined && error.code !== code) throw error
}

export async function listQueues(core: ClientCore, options?: AdminCallOptions): Promise<string[]> {
  const topics = new Set(await listTopics(core, options))
  const queues = [...topics].filter(topic => topics.has(`${topic}${eventsSuffix}`))
  return queues.map(queueNameOf).sort()
}

/**
 * Deletes a queue. If workers are connected, rejects with NON_EMPTY_GROUP and deletes nothing.
 *
 * The group configs are deleted before the topics. Once the topics are gone, another process could
 * create a new queue with the same name, and that queue's configs must not be deleted.
 */
export async function deleteQueue(context: QueueContext): Promise<void> {
  const { core, isKlamm } = context
  const name = context.topics.normal
  const message = `cannot delete queue ${context.name}: workers are connected; close them first`
  // A queue whose leaders are lost, or whose deletion was interrupted, can still be deleted.
  const summaries = isKlamm ? await summariesOf(context).catch(() => []) : []
  if (summaries.some(({ workers }) => workers.length > 0)) {
    throw new KafkaError('NON_EMPTY_GROUP', message)
  }
  const [group] = await deleteGroups(core, [name], { failures: 'return' })
  if (hasCode(group?.error, 'NON_EMPTY_GROUP')) {
    throw new KafkaError('NON_EMPTY_GROUP', message, { cause: group.error })
  }
  throwUnless(group === undefined ? [] : [group], 'GROUP_ID_NOT_FOUND')
  const [stored = new Map()] = await readableConfigs(core, [{ type: 'group', name }])
  const own = [...stored.values()].filter(({ source }) => source === 'group')
  const setEach = (valueFor: (config: ConfigEntry) => string | null): Promise<void> => {
    const configs = Object.fromEntries(own.map(config => [config.name, valueFor(config)]))
    return alter(core, [{ type: 'group', name, configs }], undefined)
  }
  await setEach(() => null)
  const { high, low, later, ...common } = topicsOf(name)
  const topics = [...(isKlamm ? [later, high, low] : []), ...Object.values(common)]
  const deleted = await deleteTopics(core, { topics }, { failures: 'return' })
  const { error } = deleted[topics.indexOf(name)] ?? {}
  // If the job topic could not be deleted, restore the share group configs that were removed above.
  // Otherwise the group would start at the latest offset and skip the existing jobs.
  if (isDenied(error) || hasCode(error, 'TOPIC_DELETION_DISABLED')) {
    await setEach(({ value }) => value ?? null)
  }
  throwUnless(deleted, 'UNKNOWN_TOPIC_OR_PARTITION')
  // The group that shows the lag. If it cannot be deleted, its offsets expire.
  if (summaries[0]?.subscription) await deleteGroups(core, [context.name], { failures: 'return' })
}
