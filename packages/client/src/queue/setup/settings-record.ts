// Reads and writes a queue's settings together with the record of their sources. The controller
// accepts a record only with the next revision, so each decision rests on the one before it.

import { declaredConfig, parseSettingsHead } from '@klamm/protocol/declarations'
import { alterConfigs } from '../../admin/configs.ts'
import { settleOne } from '../../admin/retry-loop.ts'
import { KafkaError } from '../../errors.ts'
import { type QueueContext, readableConfigs } from '../cluster/stored-queue.ts'
import { hasCode } from '../errors/errors.ts'
import type { SettingValue } from '../types/setting-types.ts'
import {
  type Decision,
  isSame,
  type Sources,
  type State,
  wantedValue,
} from './core/settings-rule.ts'
import type { Stored } from './existing-topics.ts'
import { groupChanges, groupConfigNames, storedValues, topicDefaults } from './setting-values.ts'
import { writeDeadLetterRetention, writeRetention } from './topic-retention.ts'

export interface SettingsState extends State<SettingValue> {
  readonly revision: number
  readonly configs: Stored['configs']
}

export function stateOf(configs: Stored['configs']): SettingsState {
  const head = parseSettingsHead(configs.group?.get(declaredConfig)?.value)
  const { revision = 0, overridden: _, ...rest } = head ?? {}
  const sources: Sources<SettingValue> = { declared: {}, overrides: {}, ...rest }
  return { revision, sources, stored: storedValues(configs, sources), configs }
}

export async function readState({ core, name, topics }: QueueContext): Promise<SettingsState> {
  const [group, normal, dead] = await readableConfigs(core, [
    { type: 'group', name: topics.normal },
    { type: 'topic', name: topics.normal },
    { type: 'topic', name: topics.dead },
  ])
  if (group !== undefined) return stateOf({ group, normal, dead })
  const message = `not authorized to describe the configs of queue ${name}`
  throw new KafkaError('GROUP_AUTHORIZATION_FAILED', message)
}

export interface Update {
  /** May be called several times. */
  decide(state: SettingsState): Decision<SettingValue>
  /** Who makes the change, for the log. Undefined for the first settings of a new queue. */
  readonly by: 'code' | 'operator' | undefined
  /** The configs, if the caller has just read them. */
  readonly known?: SettingsState | undefined
  /** A broker with an earlier revision is behind. */
  readonly minRevision?: number
}

export async function updateSettings(
  context: QueueContext,
  { decide, by, known, minRevision = 0 }: Update,
): Promise<Decision<SettingValue>> {
  const { core, name } = context
  const { state, decision } = await onLatest(context, known, async state => {
    if (state.revision < minRevision) throw outdated(context)
    const decision = decide(state)
    const isChanged = decision.writes.size > 0 || !isSame(decision.sources, state.sources)
    await validateTopics(context, state, decision)
    // For an operator, only the write shows that there really was nothing to change.
    if (isChanged || by === 'operator') await commit(context, state.revision, decision)
    return { state, decision }
  })
  await writeTopics(
    context,
    { ...state, revision: state.revision + 1, sources: decision.sources },
    decision,
  )
  for (const [setting, to = 'default'] of by === undefined ? [] : decision.writes) {
    const from = state.stored[setting] ?? 'default'
    const fields = { queue: name, setting, from: JSON.stringify(from), to: JSON.stringify(to), by }
    core.env.log.info('a setting of the queue was changed', fields)
  }
  return decision
}

/** The record must not get a retention that its writer may not give to the topic. */
async function validateTopics(
  context: QueueContext,
  before: SettingsState,
  { sources, writes }: Decision<SettingValue>,
): Promise<void> {
  for (const [name, byDefault] of Object.entries(topicDefaults)) {
    const declared = sources.declared[name]?.value
    if (!writes.has(name) && declared === before.sources.declared[name]?.value) continue
    await writeTopic(context, name, Number(writes.get(name) ?? declared ?? byDefault), true)
  }
}

function writeTopic(
  context: QueueContext,
  name: string,
  ms: number,
  validateOnly: boolean,
): Promise<void> {
  const write = name === 'retention' ? writeRetention : writeDeadLetterRetention
  return write(context, ms, { validateOnly })
}

/**
 * Topics have their own ACLs, so they cannot change in one step with the record. A further revision
 * shows that no other decision came in between; otherwise its values are written.
 */
async function writeTopics(
  context: QueueContext,
  committed: SettingsState,
  { writes }: Decision<SettingValue>,
): Promise<void> {
  const changed = Object.entries(topicDefaults).filter(([name]) => writes.has(name))
  if (changed.length === 0) return
  await onLatest(context, committed, async ({ revision, sources }) => {
    if (revision < committed.revision) throw outdated(context)
    for (const [name, byDefault] of changed) {
      const restored =
        wantedValue(committed.sources, name) === undefined ? writes.get(name) : undefined
      const ms = Number(wantedValue(sources, name) ?? restored ?? byDefault)
      await writeTopic(context, name, ms, false)
    }
    await commit(context, revision, { sources, writes: new Map() })
  })
}

function onLatest<T>(
  context: QueueContext,
  known: SettingsState | undefined,
  attempt: (state: SettingsState) => Promise<T>,
): Promise<T> {
  let attempts = 0
  const what = `changing the settings of queue ${context.name}`
  return settleOne(context.core, what, undefined, async () =>
    attempt((attempts++ === 0 && known) || (await readState(context))),
  )
}

async function commit(
  context: QueueContext,
  revision: number,
  { sources, writes }: Decision<SettingValue>,
): Promise<void> {
  const { core, topics } = context
  const overridden = Object.entries(sources.overrides).flatMap(([name, override]) =>
    override ? groupConfigNames(name) : [],
  )
  const configs = {
    [declaredConfig]: JSON.stringify({ revision: revision + 1, overridden, ...sources }),
  }
  for (const [name, value] of writes) Object.assign(configs, groupChanges(name, value, topics))
  try {
    await alterConfigs(core, { resources: [{ type: 'group', name: topics.normal, configs }] })
  } catch (error) {
    throw hasCode(error, 'INVALID_UPDATE_VERSION') ? outdated(context) : error
  }
}

function outdated({ name }: QueueContext): KafkaError {
  const message = `other processes keep changing the settings of queue ${name}; try again`
  return new KafkaError('INVALID_UPDATE_VERSION', message, { retriable: true })
}
