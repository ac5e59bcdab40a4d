// Applies the rule for settings to those of one open queue, and logs where the result differs.

import { queueGroupConfigs as klamm } from '@klamm/protocol'
import { isDenied } from '../common/errors.ts'
import type { QueueOrder } from '../common/settings.ts'
import type { QueueContext } from '../common/stored-queue.ts'
import { isPlainName } from '../common/topics.ts'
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
import { reversibleNames, valueInEffect } from './setting-values.ts'
import { type SettingsState, updateSettings } from './settings-record.ts'

interface Options {
  readonly values: ReadonlyMap<string, SettingValue>
  readonly definition: (Omit<Definition, 'by'> & { readonly build: string }) | undefined
  /** As opening has read it; undefined if opening has written the values itself. */
  readonly state: SettingsState | undefined
  readonly order: QueueOrder
}

export class DeclaredSettings implements DeclaredPart {
  readonly what = 'settings'
  readonly values: Options['values']
  readonly urgency: DeclaredPart['urgency']
  readonly #context: QueueContext
  readonly #definition: Options['definition']
  readonly #order: QueueOrder
  readonly #isNew: boolean
  #known: SettingsState | undefined
  /** The inputs of the last decision; undefined until one has been applied in full. */
  #decidedOn: string | undefined
  #isDenied = false

  constructor(context: QueueContext, { values, definition, state, order }: Options) {
    const differs = (name: string): boolean =>
      !state || !isSame(values.get(name), valueInEffect(state.configs, name))
    const isChanged = [...values.keys()].some(differs)
    const addsOrder = state !== undefined && values.get('ordered') === true && differs('ordered')
    this.values = values
    this.urgency = addsOrder ? 'required' : isChanged ? 'changed' : 'unchanged'
    this.#context = context
    this.#definition = definition
    this.#order = order
    this.#isNew = state === undefined && context.level.has('declarations')
    this.#known = state
  }

  async apply(round: Round): Promise<void> {
    const { revision, builds, isComplete } = round.running
    const inputs = JSON.stringify([revision, builds.map(([build]) => build), isComplete])
    if (inputs === this.#decidedOn || this.#isDenied) return
    // The record is gone, so the queue is being deleted.
    if (revision === 0 && this.#decidedOn !== undefined) return
    const [known, isOpening] = [this.#known, this.#decidedOn === undefined]
    const isCreating = this.#isNew && isOpening
    let before: SettingsState | undefined
    this.#known = undefined
    this.#decidedOn = undefined
    try {
      const decision = await updateSettings(this.#context, {
        known: known?.revision === revision ? known : undefined,
        minRevision: revision,
        by: isCreating ? undefined : 'code',
        decide: state => {
          before = state
          // Other creators write their values at the same time, so what was read may be outdated.
          return this.#decide(isCreating ? { ...state, stored: {} } : state, round, isOpening)
        },
      })
      if (before !== undefined) this.#report(before, decision, round, isOpening)
      this.#decidedOn = inputs
    } catch (error) {
      if (!isDenied(error)) throw error
      // Services that may not configure a queue often share the code that opens it.
      this.#isDenied = true
      if (this.urgency === 'unchanged' || this.#isNew) return
      round.warn('not authorized to change the configs of the queue: using its stored settings')
    }
  }

  #decide(
    state: SettingsState,
    { running: listed, declarerOf }: Round,
    isOpening: boolean,
  ): Decision<SettingValue> {
    // A later revision may be that of a build which has started since the builds were listed.
    const running = state.revision === listed.revision ? listed : { ...listed, isComplete: false }
    const settings = new Map<string, Declared<SettingValue>>()
    for (const [name, value] of this.values) {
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
    // Calls that have worked so far must not begin to reject.
    if (stored.ordered === true) this.#order.isOrdered = true
    else if (isOpening && this.values.has('ordered')) this.#order.isOrdered = false
    for (const [name, value] of this.values) {
      const wanted = wantedValue(sources, name)
      if (wanted === undefined || isSame(value, wanted) || !declarerOf(name, value)) continue
      // Every deploy replaces the values of the running processes.
      if (!isOpening && name !== 'ordered') continue
      const reason = sources.overrides[name]
        ? `an operator has overridden it; end that with ${alter} --clear ${name}`
        : `the process ${sources.declared[name]?.by.process}, which started later, has declared that`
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
