// The rule for a queue's settings: the code declares, an operator may override, and a definition
// does not replace what was declared after its start. Specified by the scripts beside this file.

import { assert } from '@klamm/base'
import {
  type Declarer,
  hasEnded,
  mayReplace,
  outranks,
  type RunningBuilds,
  runsAfter,
} from '@klamm/protocol/declarations'

/** By the names of settings. Values are JSON, with their members in one order. */
export type ByName<T> = Readonly<Record<string, T | undefined>>

/** Stored as JSON in the group config `klamm.declared`, beside the fields of `SettingsHead`. */
export interface Sources<Value> {
  readonly declared: ByName<Declared<Value>>
  /** `replaced` is the stored value that applies again afterwards, unless one is declared. */
  readonly overrides: ByName<{ readonly value: Value; readonly replaced?: Value | undefined }>
  /** The definition of the process that started last, and when it was recorded. */
  readonly newest?: (Definition & { readonly at: number }) | undefined
}

export interface Declared<Value> {
  readonly value: Value
  readonly by: Declarer
}

export interface Definition {
  readonly by: Declarer
  /** All settings that it declares. */
  readonly names: readonly string[]
  /** The values of those that cannot be changed back, and so are not under the rule. */
  readonly irreversible?: ByName<number | boolean>
  /** Why some of them could not be applied. */
  readonly problems: ByName<string>
}

export interface State<Value> {
  readonly sources: Sources<Value>
  /** The values in the configs. A setting with its default has none. */
  readonly stored: ByName<Value>
}

export interface Decision<Value> {
  readonly sources: Sources<Value>
  /** The settings to write. Undefined restores the default. */
  readonly writes: ReadonlyMap<string, Value | undefined>
}

export interface Declaration<Value> {
  readonly settings: ReadonlyMap<string, Declared<Value>>
  /** Missing for `kafka.queue`, whose options may be any subset. */
  readonly definition?: Definition | undefined
  /** Opening a queue also undoes direct changes of the configs. A heartbeat leaves them. */
  readonly isOpening: boolean
}

const orderIsKept =
  'jobs with keys may be waiting, so only a process that starts now turns it off; restart one'

export function isSame(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b)
}

/** The value that should be in effect, if the code or an operator has stated one. */
export function wantedValue<Value>(
  { declared, overrides }: Sources<Value>,
  name: string,
): Value | undefined {
  return (overrides[name] ?? declared[name])?.value
}

export function declare<Value>(
  { sources: before, stored }: State<Value>,
  { settings, definition, isOpening }: Declaration<Value>,
  running: RunningBuilds,
): Decision<Value> {
  // An unchanged value is recorded once for each process: a rollback must hold against a process of
  // the withdrawn build that opens the queue late.
  const replaces = (old: Declarer | undefined, by: Declarer, isUnchanged: boolean): boolean =>
    isUnchanged && old?.process === by.process
      ? outranks(by, old) || hasEnded(old, running)
      : mayReplace(old, by, running)
  const declared = { ...before.declared }
  const sources = { ...before, declared }
  const writes = new Map<string, Value | undefined>()
  const problems = { ...definition?.problems }
  const afterDeclaring = (name: string, next: Declared<Value>): Declared<Value> => {
    const old = declared[name]
    if (old === undefined) return next
    const isUnchanged = isSame(old.value, next.value)
    if (outranks(old.by, next.by)) {
      // Jobs with keys cannot be added without the order, so any process may turn it on.
      if (name !== 'ordered' || `${next.value}` !== 'true' || isUnchanged) return old
      // The owner may stop before its next heartbeat could report this.
      const { newest } = before
      if (newest !== undefined && newest.by.build === old.by.build)
        sources.newest = { ...newest, problems: { ...newest.problems, [name]: orderIsKept } }
      return { ...old, value: next.value }
    }
    if (next.by.build === undefined) {
      // Without an answer of partition 0, the call has no time of its own.
      return isUnchanged && (old.by.isOwner || !next.by.isOwner)
        ? old
        : { ...next, by: { ...next.by, since: next.by.since || old.by.since } }
    }
    if (old.by.build === undefined && !isOpening && !outranks(next.by, old.by)) return old
    if (!replaces(old.by, next.by, isUnchanged)) return old
    if (name !== 'ordered' || `${next.value}` === 'true' || isUnchanged) return next
    if (isOpening && mayReplace(old.by, next.by, { ...running, isComplete: false })) return next
    problems[name] = orderIsKept
    return old
  }
  for (const [name, next] of settings) {
    declared[name] = afterDeclaring(name, next)
    const [was, wanted] = [wantedValue(before, name), wantedValue(sources, name)]
    const isChanged = !isSame(was ?? stored[name], wanted)
    if (isChanged || (isOpening && !isSame(stored[name], wanted))) writes.set(name, wanted)
  }
  if (definition !== undefined) {
    const { by, problems: reported } = before.newest ?? {}
    const isUnchanged = by?.build === definition.by.build && isSame(reported, problems)
    if (replaces(by, definition.by, isUnchanged))
      sources.newest = { ...definition, problems, at: running.now }
  }
  return checked({ sources, writes })
}

function checked<Value>(decision: Decision<Value>): Decision<Value> {
  for (const [name, value] of decision.writes) {
    const wanted = wantedValue(decision.sources, name)
    const rule = 'a setting must get its override, or else its declared value'
    assert(isSame(value, wanted ?? value), rule, () => name)
  }
  return decision
}

export function override<Value>(
  { sources, stored }: State<Value>,
  values: ReadonlyMap<string, Value>,
): Decision<Value> {
  const overrides = { ...sources.overrides }
  for (const [name, value] of values) {
    overrides[name] = { ...(overrides[name] ?? { replaced: stored[name] }), value }
  }
  return checked({ sources: { ...sources, overrides }, writes: values })
}

export function clearOverrides<Value>(
  { sources }: State<Value>,
  names: readonly string[],
): Decision<Value> {
  const overrides = { ...sources.overrides }
  const writes = new Map<string, Value | undefined>()
  for (const name of names.filter(each => sources.overrides[each] !== undefined)) {
    writes.set(name, sources.declared[name]?.value ?? sources.overrides[name]?.replaced)
    overrides[name] = undefined
  }
  return checked({ sources: { ...sources, overrides }, writes })
}

/** Forgets the stored and declared values. An override stays. */
export function remove<Value>(
  { sources, stored }: State<Value>,
  names: readonly string[],
): Decision<Value> {
  const [declared, overrides] = [{ ...sources.declared }, { ...sources.overrides }]
  const writes = new Map<string, Value | undefined>()
  for (const name of names.filter(each => (stored[each] ?? sources.declared[each]) !== undefined)) {
    const kept = overrides[name]
    declared[name] = undefined
    overrides[name] = kept && { value: kept.value }
    writes.set(name, kept?.value)
  }
  return checked({ sources: { ...sources, declared, overrides }, writes })
}

export interface Provenance {
  readonly source: 'default' | 'code' | 'override' | 'stored'
  readonly undeclared: boolean
  readonly problem: string | undefined
}

export function provenanceOf<Value>(
  { sources, stored }: State<Value>,
  name: string,
  running: RunningBuilds,
): Provenance {
  const { newest } = sources
  const [declared, overridden] = [sources.declared[name], sources.overrides[name]]
  const wanted = wantedValue(sources, name)
  const isInEffect = wanted !== undefined && isSame(wanted, stored[name])
  const isStored = (declared ?? (overridden ? overridden.replaced : stored[name])) !== undefined
  const undeclared =
    isStored &&
    newest !== undefined &&
    !newest.names.includes(name) &&
    !(declared && runsAfter(declared.by, newest.at, running))
  const problem = newest?.problems[name]
  if (isInEffect) return { source: overridden ? 'override' : 'code', undeclared, problem }
  const source = stored[name] === undefined ? 'default' : 'stored'
  if (wanted === undefined) return { source, undeclared, problem }
  const what = `${overridden ? 'the override' : 'the declared value'} ${JSON.stringify(wanted)}`
  const cause = 'a config tool may have replaced it'
  return { source, undeclared, problem: problem ?? `${what} is not in effect; ${cause}` }
}
