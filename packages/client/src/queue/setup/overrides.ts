// What an operator does with a queue's settings: list their sources, override and remove them.

import { queueGroupConfigs, queueTopicConfigs } from '@klamm/protocol'
import type { Declarations } from '@klamm/protocol/declarations'
import { invalid } from '../../errors.ts'
import { checkOneOf, mustBe } from '../../option-checks.ts'
import { exists, notFound, type QueueContext, topicStates } from '../cluster/stored-queue.ts'
import { checkNames } from '../options/options.ts'
import { checkSettings, storeDeadLetterMs } from '../options/settings.ts'
import type { SettingInfo, SettingName, SettingOverrides } from '../types/setting-types.ts'
import { checkDivisible } from './conflicts.ts'
import * as rule from './core/settings-rule.ts'
import { noDeclarations } from './declaring.ts'
import { reversibleNames, valueInEffect, valuesOf } from './setting-values.ts'
import { readState, type SettingsState, updateSettings } from './settings-record.ts'
import { leadersOf } from './upkeep.ts'

export const overridable: readonly string[] = [
  'attempts',
  'backoff',
  'limiter',
  'concurrency',
  'groups',
  'history',
  'retention',
  'deadLetterRetention',
]
const onApacheKafka = ['attempts', 'backoff', 'limiter', 'ordered', 'deadLetterRetention']

export async function overrideSettings(
  context: QueueContext,
  settings: SettingOverrides,
): Promise<void> {
  checkNames('overrideSettings', settings, overridable)
  checkSettings(settings, checkNames)
  checkDivisible(context.name, { states: await topicStates(context), configs: {} }, settings)
  await writeOverrides(context, settings)
}

export async function writeOverrides(
  context: QueueContext,
  settings: SettingOverrides,
): Promise<void> {
  const values = valuesOf(settings, context.topics)
  if (values.size === 0) return
  await updateSettings(context, { by: 'operator', decide: state => rule.override(state, values) })
}

export function clearOverrides(
  context: QueueContext,
  names: readonly SettingName[],
): Promise<SettingName[]> {
  return change(context, names, rule.clearOverrides)
}

export function removeSettings(
  context: QueueContext,
  names: readonly SettingName[],
): Promise<SettingName[]> {
  return change(context, names, state => {
    const declared = names.find(name => state.sources.newest?.names.includes(name))
    if (declared === undefined) return rule.remove(state, names)
    const advice = `delete it there first${declared === 'ordered' ? '' : ', or override it'}`
    throw invalid(
      `cannot remove ${declared} of queue ${context.name}: its definition declares it; ${advice}`,
    )
  })
}

async function change(
  context: QueueContext,
  names: readonly SettingName[],
  decide: typeof rule.remove,
): Promise<SettingName[]> {
  if (!Array.isArray(names)) throw mustBe('the names of the settings', 'an array', names)
  for (const name of names) checkOneOf('the name of a setting', name ?? null, reversibleNames)
  const { writes } = await updateSettings(context, {
    by: 'operator',
    decide: state => decide(state, names),
  })
  return [...writes.keys()] as SettingName[]
}

export async function describeSettings(context: QueueContext): Promise<SettingInfo[]> {
  const { normal, high } = await topicStates(context)
  if (!exists(normal)) throw notFound(context.name)
  const state = await readState(context)
  const { newest } = state.sources
  let running = noDeclarations
  let problems: string[] = []
  if (context.isKlamm) {
    using leaders = await leadersOf(context)
    running = await leaders.query(0, { op: 'declarations' })
    problems = running.schedulers?.problems.map(([id, problem]) => `${id}: ${problem}`) ?? []
  }
  const fixed = (name: SettingName, value: number | boolean, isDefault: boolean): SettingInfo => {
    const declared = newest?.irreversible?.[name]
    const info = { name, value, declared, undeclared: false }
    if (declared === value) return { ...info, source: 'code' }
    const source = isDefault ? 'default' : 'stored'
    if (declared === undefined) return { ...info, source }
    return {
      ...info,
      source,
      problem: newest?.problems[name] ?? `it cannot be changed back to ${declared}`,
    }
  }
  const hasPriorities = context.isKlamm && exists(high)
  const all = [
    ...(context.isKlamm ? reversibleNames : onApacheKafka).flatMap(
      name => infoOf(state, name, running) ?? [],
    ),
    fixed('partitions', normal.length, normal.length === 1),
    fixed('priorities', hasPriorities, !hasPriorities),
  ]
  if (problems.length === 0) return all
  const value = running.schedulers?.ids.length ?? 0
  return [
    ...all,
    { name: 'schedulers', value, source: 'code', undeclared: false, problem: problems.join('; ') },
  ]
}

function infoOf(
  state: SettingsState,
  given: string,
  running: Declarations,
): SettingInfo | undefined {
  const name = given as SettingName
  let value = valueInEffect(state.configs, name)
  if (value === undefined) return undefined
  const { sources, configs } = state
  const isStore = configs.normal?.get(queueTopicConfigs.store)?.value === 'true'
  if (name === 'deadLetterRetention' && isStore && configs.group && configs.dead)
    value = storeDeadLetterMs(configs.group, configs.dead) ?? -1
  if (name === 'ordered' && configs.group?.get(queueGroupConfigs.state)?.value === 'true') {
    return {
      name,
      value,
      source: 'code',
      undeclared: false,
      problem: sources.newest?.problems[name],
    }
  }
  const declared = sources.declared[name]
  return {
    name,
    value,
    declared: declared?.value,
    declaredBy: declared?.by.process,
    ...rule.provenanceOf(state, name, running),
  }
}
