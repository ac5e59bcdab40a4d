// Applies the rule for settings to those of one open queue, and logs where the result differs.

import { queueGroupConfigs as klamm } from '@klamm/protocol'
import { outranks } from '@klamm/protocol/declarations'
import type { QueueContext, TopicStates } from '../cluster/stored-queue.ts'
import { isPlainName } from '../common/topics.ts'
import { isDenied } from '../errors/errors.ts'
import type { QueueOrder } from '../options/settings.ts'
import type { SettingValue } from '../types/setting-types.ts'
import {
  type Decision,
  type Declared,
  type Definition,
  declare,
  isSame,
  provenanceOf,
  wantedValue,
} from './core/settings-rule.ts'
import { type DeclaredPart, definitionName, type Round } from './declaring.ts'
import { reversibleNames, topicDefaults, valueInEffect } from './setting-values.ts'
import { type SettingsState, updateSettings } from './settings-record.ts'
import { setRetentions } from './topic-retention.ts'

interface Options {
  readonly values: ReadonlyMap<string, SettingValue>
  readonly definition: (Omit<Definition, 'by'> & { readonly build: string }) | undefined
  /** As opening has read it; undefined if opening has written the values itself. */
  readonly state: SettingsState | undefined
  readonly order: QueueOrder
  readonly topics: TopicStates
}

export class DeclaredSettings implements DeclaredPart {
  readonly what = 'settings'
  readonly values: Options['values']
  readonly urgency: DeclaredPart['urgency']
  needsWorker = false
  readonly #context: QueueContext
  readonly #definition: Options['definition']
  readonly #order: QueueOrder
  readonly #topics: TopicStates
  readonly #isNew: boolean
  #known: SettingsState | undefined
  /** The inputs of the last decision; undefined until one has been applied in full. */
  #decidedOn: string | undefined
  #isDenied = false
  /** Whether the retentions are left out, because the user may not configure the topics. */
  #skipsTopics = false

  constructor(context: QueueContext, { values, definition, state, order, topics }: Options) {
    const differs = (name: string): boolean =>
      !state || !isSame(values.get(name), valueInEffect(state.configs, name))
    const isChanged = [...values.keys()].some(differs)
    const addsOrder = values.get('ordered') === true && differs('ordered')
    const isRequired = state !== undefined && (definition === undefined ? isChanged : addsOrder)
    this.values = values
    this.urgency = isRequired ? 'required' : isChanged ? 'changed' : 'unchanged'
    this.#context = context
    this.#definition = definition
    this.#order = order
    this.#topics = topics
    this.#isNew = state === undefined
    this.#known = state
  }

  async apply(round: Round): Promise<void> {
    const { revision, builds, isComplete } = round.running
    const by = round.declarerOf(definitionName, this.#definition?.build)
    const hasWorker = by?.workerSince !== undefined
    const running = builds.map(([build]) => build)
    const inputs = JSON.stringify([revision, running, isComplete, hasWorker, this.needsWorker])
    if (inputs === this.#decidedOn || this.#isDenied) return
    // The record is gone, so the queue is being deleted.
    if (revision === 0 && this.#decidedOn !== undefined) return
    const isOpening = this.#decidedOn === undefined || (this.needsWorker && hasWorker)
    this.#decidedOn = undefined
    try {
      await this.#update(round, isOpening)
    } catch (error) {
      if (!isDenied(error) || this.#definition === undefined) throw error
      // Services that may not configure a queue often share the code that opens it.
      round.warn('not authorized to change the configs of the queue: using its stored settings')
    }
    this.#decidedOn = inputs
  }

  /** Rejects with a denial only if a value that the user may not write had to change. */
  async #update(round: Round, isOpening: boolean): Promise<void> {
    const { revision } = round.running
    const known = this.#known?.revision === revision ? this.#known : undefined
    const isCreating = this.#isNew && isOpening
    let last: readonly [SettingsState, Decision<SettingValue>] | undefined
    this.#known = undefined
    try {
      await updateSettings(this.#context, {
        known,
        minRevision: revision,
        by: isCreating ? undefined : 'code',
        decide: state => {
          // Other creators write their values at the same time, so what was read may be outdated.
          const decision = this.#decide(
            isCreating ? { ...state, stored: {} } : state,
            round,
            isOpening,
          )
          last = [state, isCreating ? decision : this.#withOwnRetentions(decision)]
          return last[1]
        },
      })
      if (last !== undefined) this.#report(...last, round, isOpening)
    } catch (error) {
      if (!isDenied(error) || last === undefined) throw error
      const [{ configs }, { writes }] = last
      const changes = [...writes].filter(
        ([name, value]) => !isCreating && !isSame(value, valueInEffect(configs, name)),
      )
      if (error.code === 'TOPIC_AUTHORIZATION_FAILED' && !this.#skipsTopics) {
        this.#skipsTopics = true
        await this.#update(round, isOpening)
      } else {
        this.#isDenied = true
        if (changes.some(([name]) => !(name in topicDefaults))) throw error
        this.#report(...last, round, isOpening)
      }
      await setRetentions(
        this.#context,
        { states: this.#topics, configs },
        Object.fromEntries(changes),
      )
    }
  }

  /** Another value may come from a user who may write the record, but not configure the topics. */
  #withOwnRetentions({ sources, writes }: Decision<SettingValue>): Decision<SettingValue> {
    const own = [...writes].filter(
      ([name, value]) => !(name in topicDefaults) || value === this.values.get(name),
    )
    return { sources, writes: new Map(own) }
  }

  #decide(
    state: SettingsState,
    { running: listed, declarerOf }: Round,
    isOpening: boolean,
  ): Decision<SettingValue> {
    // A later revision may be that of a build which has started since the builds were listed.
    const running = state.revision === listed.revision ? listed : { ...listed, isComplete: false }
    const settings = new Map<string, Declared<SettingValue>>()
    // Such a call may have resolved already, so it must not undo a later one.
    const onlyRecords =
      this.#definition === undefined && (this.urgency === 'unchanged' || !isOpening)
    for (const [name, value] of this.values) {
      if (this.#skipsTopics && name in topicDefaults) continue
      const isOverridden = state.sources.overrides[name] !== undefined && !isOpening
      const current = isOverridden
        ? state.sources.declared[name]?.value
        : valueInEffect(state.configs, name)
      if (onlyRecords && !isSame(value, current)) continue
      const by = declarerOf(name, value)
      if (by !== undefined) settings.set(name, { value, by })
    }
    if (this.#definition === undefined) return declare(state, { settings, isOpening }, running)
    const { build, ...rest } = this.#definition
    const by = declarerOf(definitionName, build)
    // Another build may have added state or priorities since the queue was opened.
    const fixed = fixedOrder(state)
    if (fixed !== undefined && settings.get('ordered')?.value !== fixed) settings.delete('ordered')
    return declare(state, { settings, definition: by && { by, ...rest }, isOpening }, running)
  }

  #report(
    before: SettingsState,
    { sources, writes }: Decision<SettingValue>,
    { running, declarerOf, warn }: Round,
    isOpening: boolean,
  ): void {
    const { core, name: queue } = this.#context
    const alter = `klamm queue alter ${isPlainName(queue) ? queue : 'QUEUE'}`
    const stored = { ...before.stored, ...Object.fromEntries(writes) }
    if (stored.ordered === true) this.#order.isOrdered = true
    else if (!isOpening || this.values.has('ordered')) this.#order.isOrdered = false
    const mayNeedWorker = isOpening || this.needsWorker
    this.needsWorker = false
    for (const [name, value] of this.values) {
      const [by, declared] = [declarerOf(name, value), sources.declared[name]]
      if (by && mayNeedWorker && outranks(declared?.by, by) && !isSame(value, declared?.value)) {
        this.needsWorker = true
        // A definition is also opened just before its worker starts.
        if (isOpening && this.#definition) continue
        const values = `${JSON.stringify(declared?.value)} and not ${JSON.stringify(value)}`
        warn(
          `${name} is ${values}, because a worker has declared that, and this process has none; deploy the workers, or override it with ${alter}`,
        )
        continue
      }
      const wanted = wantedValue(sources, name)
      if (wanted === undefined || isSame(value, wanted) || !by) continue
      if (this.#skipsTopics && name in topicDefaults) continue
      // Every deploy replaces the values of the running processes.
      if (!isOpening && name !== 'ordered') continue
      const reason = sources.overrides[name]
        ? `an operator has overridden it; end that with ${alter} --clear ${name}`
        : (name === 'ordered' && sources.newest?.problems[name]) ||
          `the process ${sources.declared[name]?.by.process} has declared that since this one started`
      warn(
        `${name} is ${JSON.stringify(wanted)} and not ${JSON.stringify(value)}, because ${reason}`,
      )
    }
    if (sources.newest?.by.build === before.sources.newest?.by.build) return
    for (const name of reversibleNames) {
      if (name === 'ordered' && fixedOrder(before)) continue
      if (!provenanceOf({ sources, stored }, name, running).undeclared) continue
      const advice = `unless another service does, remove it with ${alter} --unset ${name}`
      core.env.log.warn(`${name} is stored, but this definition does not declare it; ${advice}`, {
        queue,
      })
    }
  }
}

/** The value of `ordered` that the queue's state or priorities require. */
function fixedOrder({ configs: { group } }: SettingsState): boolean | undefined {
  if (group?.get(klamm.state)?.value === 'true') return true
  return group?.get(klamm.priorityTopics)?.value ? false : undefined
}
