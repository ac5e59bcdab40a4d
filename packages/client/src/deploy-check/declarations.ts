// What a definition would change in a queue's settings and schedulers, if its worker started now.

import type { DescribedScheduler, SchedulerDefinition } from '@klamm/protocol/jobs'
import type { QueueCode } from '../define/deploy-link.ts'
import { storedText } from '../define/stored-values.ts'
import { schedulerDefinitionOf } from '../queue/adding/schedulers.ts'
import { asError } from '../queue/errors/thrown.ts'
import { type Problems, withoutConflicts, workerRefusal } from '../queue/setup/conflicts.ts'
import { declare, isSame, wantedValue } from '../queue/setup/core/settings-rule.ts'
import { valueInEffect, valuesOf } from '../queue/setup/setting-values.ts'
import { stateOf } from '../queue/setup/settings-record.ts'
import { tryDecode } from '../queue/store/job-format.ts'
import type { Forecast } from './dry-steps.ts'
import type { DryStore } from './dry-store.ts'
import type { StoredQueue } from './stored-work.ts'

/** `ticksOf` is the brokers' function, which returns a text for an invalid pattern. */
export async function* declarationChanges(
  store: DryStore,
  code: QueueCode,
  queue: StoredQueue,
  schedulers: ReadonlyMap<string, DescribedScheduler>,
  ticksOf: (scheduler: SchedulerDefinition) => string | ((afterMs: number) => number | undefined),
): AsyncGenerator<Forecast> {
  const mayCreate = code.target.defined.options.create !== false
  if (queue.states.normal === 'missing') {
    yield mayCreate
      ? ['change', 'it would be created']
      : ['failed', 'it does not exist, and its definition has create: false']
  } else if (mayCreate) yield* settingChanges(store, code, queue)
  for (const { id, isDeclared } of schedulers.values()) {
    if (!mayCreate || !isDeclared || code.schedulers?.has(id)) continue
    const condition = code.schedulers ? '' : ', if a worker has declared it'
    yield ['change', `the scheduler "${id}" would be removed${condition}`]
  }
  for (const [id, { repeat, template }] of code.schedulers ?? []) {
    const before = schedulers.get(id)
    try {
      await store.format.data.prepareEncoding()
      const next = schedulerDefinitionOf(store, id, repeat, await template())
      const tickAfter = ticksOf(next)
      if (typeof tickAfter === 'string') throw new Error(tickAfter)
      if (tickAfter(store.context.core.env.clock.wallMs()) === undefined)
        throw new Error('its pattern never matches again')
      if (before && !before.isDeclared)
        yield ['note', `the scheduler "${id}" of upsertJobScheduler would run instead of its own`]
      else if (!before || !isSameScheduler(store, before, next))
        yield ['change', `the scheduler "${id}" would be ${before ? 'changed' : 'added'}`]
    } catch (error) {
      yield ['failed', `the scheduler "${id}" is invalid: ${asError(error).message}`]
    }
  }
}

function isSameScheduler({ format }: DryStore, a: SchedulerDefinition, b: typeof a): boolean {
  // A serializer may encrypt the same data differently each time.
  const part = (of: SchedulerDefinition, name: string): unknown =>
    name === 'data'
      ? a.data === b.data || storedText(tryDecode(format.data, of.data, of.id).value)
      : Reflect.get(of, name)
  return Object.keys(b).every(name => isSame(part(a, name), part(b, name)))
}

function* settingChanges(
  { context }: DryStore,
  { target: { defined } }: QueueCode,
  { states, configs: lists }: StoredQueue,
): Generator<Forecast> {
  if (lists === undefined) return yield ['unchecked', 'reading its settings needs DescribeConfigs']
  const configs = Object.fromEntries(Object.entries(lists).map(([of, all]) => [of, new Map(all)]))
  const problems: Problems = {}
  const asked = { ...defined.options, ...(defined.hasState && { ordered: true }) }
  const options = withoutConflicts(context, { states, configs }, asked, problems)
  for (const [name, problem] of Object.entries(problems)) {
    // Without the order, a queue with state does not open, and another one rejects jobs with keys.
    const stopsWorkers = name === 'concurrency' && workerRefusal({ states, configs }, problems)
    const outcome = (name === 'ordered' && asked.ordered) || stopsWorkers ? 'failed' : 'note'
    yield [outcome, `${name} could not be applied: ${problem}`]
  }
  const now = Number.MAX_SAFE_INTEGER
  const by = { process: '', since: now, workerSince: now, build: defined.build }
  const values = valuesOf(options, context.topics)
  const settings = new Map([...values].map(([name, value]) => [name, { value, by }]))
  const running = { now, builds: [], isComplete: false }
  const { sources } = declare(stateOf(configs), { settings, isOpening: true }, running)
  for (const [name, value] of values) {
    const all = [valueInEffect(configs, name), wantedValue(sources, name), value]
    const [from, to, own] = all.map(each => JSON.stringify(each))
    if (from !== to) yield ['change', `${name}: ${from} → ${to}`]
    if (own !== to) yield ['note', `${name} is overridden with ${to}, so ${own} would not apply`]
  }
  if (options.partitions !== undefined && options.partitions !== states.normal.length)
    yield ['change', `partitions: ${states.normal.length} → ${options.partitions}, if it can grow`]
  if (options.priorities && states.high === 'missing') yield ['change', 'priorities: false → true']
}
