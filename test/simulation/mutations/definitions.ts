// Bugs by which a queue's settings and schedulers drift from its definition.

import type { Scheduler } from '../../../packages/broker/src/jobs/rules/schedulers.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { Controller } from '../../../packages/broker/src/metadata/controller/controller.ts'
import { DeclaredSchedulers } from '../../../packages/client/src/queue/adding/declared-schedulers.ts'
import { DeclaredSettings } from '../../../packages/client/src/queue/setup/declared-settings.ts'
import { type DeclaredPart, Declaring } from '../../../packages/client/src/queue/setup/declaring.ts'
import { simulateDefinitions } from '../definitions/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateDefinitions(seed, 60_000)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `definition-${name}`, what, apply, hunt }
}

function startsNow(prototype: DeclaredPart): Undo {
  return method(prototype, 'apply', original => {
    return function (round) {
      const declarerOf: typeof round.declarerOf = (name, value) => {
        const by = round.declarerOf(name, value)
        return by && { ...by, since: round.running.now }
      }
      return original.call(this, { ...round, declarerOf })
    }
  })
}

/** Changes each record of sources on its way to the controller. */
function storesRecord(change: (record: object) => object): Undo {
  return method(Controller.prototype, 'incrementalAlterConfigs', original => {
    return function (resources, validateOnly) {
      const changed = resources.map(resource => ({
        ...resource,
        changes: resource.changes.map(each =>
          each.name === 'klamm.declared' && each.value
            ? { ...each, value: JSON.stringify(change(JSON.parse(each.value))) }
            : each,
        ),
      }))
      return original.call(this, changed, validateOnly)
    }
  })
}

export const definitionMutations: readonly Mutation[] = [
  bug(
    'JOB-70',
    'last-opening-wins',
    'an old process replaces the settings when it first uses the queue',
    () => startsNow(DeclaredSettings.prototype),
  ),
  bug('JOB-70', 'old-schedulers-return', 'an old process restores its schedulers', () =>
    startsNow(DeclaredSchedulers.prototype),
  ),
  bug('JOB-70', 'override-undone', 'the next opening undoes an override', () =>
    storesRecord(record => ({ ...record, overrides: {} })),
  ),
  bug('JOB-70', 'lost-update', 'the controller accepts a decision on outdated settings', () => {
    let revision = 0
    return storesRecord(record => {
      revision = Reflect.get(record, 'revision') === 1 ? 1 : revision + 1
      return { ...record, revision }
    })
  }),
  bug(
    'JOB-71',
    'deleted-setting-unreported',
    'a setting that was deleted from the code looks declared',
    () => storesRecord(record => ({ ...record, newest: undefined })),
  ),
  bug('JOB-71', 'late-restart-stays', 'the values of a build stay after it has ended', () =>
    method(Declaring.prototype, 'refresh', () => async () => {}),
  ),
  bug('JOB-72', 'tick-repeated', 'a changed scheduler repeats its last tick', () =>
    method(Rows.prototype, 'write', original => {
      return function (key, value) {
        const { isDeclared, definition, tick } = (value ?? {}) as Scheduler
        const before = isDeclared && this.read<Scheduler>(key)?.definition
        if (!before || JSON.stringify(before) === JSON.stringify(definition))
          return original.call(this, key, value)
        const tickMs = tick.tickMs - (definition.everyMs ?? 0)
        return original.call(this, key, { ...(value as Scheduler), tick: { ...tick, tickMs } })
      }
    }),
  ),
]
