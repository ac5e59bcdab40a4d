// Every state that the committed log of `_schemas` has had, from a replay that shares no code with
// the registry. It checks each batch as it is committed: REG-1, REG-2 and REG-4.

import { batchesOf, type Replica, recordsOf } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'

export interface Stored {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schema: string
  readonly references?: readonly { readonly subject: string; readonly version: number }[]
  readonly deleted: boolean
}

export interface State {
  /** By subject, then by version. */
  readonly versions: readonly Stored[]
  /** By subject; the global level is under null. */
  readonly levels: ReadonlyMap<string | null, string>
}

/** What an id stands for: the record's name, its fields and its references. */
export function meaningOf({ schema, references = [] }: Pick<Stored, 'schema' | 'references'>) {
  const fields = fieldsOf(schema).map(each => `${each.name}${'default' in each ? '?' : ''}`)
  return `${fields} ${references.map(({ subject, version }) => `${subject}/${version}`)}`
}

function fieldsOf(schema: string): readonly { readonly name: string }[] {
  return JSON.parse(schema).fields
}

export function liveVersions({ versions }: State, subject: string): Stored[] {
  return versions.filter(each => each.subject === subject && !each.deleted)
}

export function levelOf({ levels }: State, subject: string): string {
  return levels.get(subject) ?? levels.get(null) ?? 'BACKWARD'
}

export class History {
  readonly states: State[] = [{ versions: [], levels: new Map() }]
  readonly meanings = new Map<number, string>()
  endOffset = 0

  get last(): State {
    return this.states.at(-1) as State
  }

  /** Must be called after every event, so that it reads each batch before compaction does. */
  follow(replicas: readonly Replica[]): void {
    for (const replica of replicas) {
      if (replica.leader === undefined || replica.highWatermark <= this.endOffset) continue
      for (const batch of batchesOf(replica, this.endOffset, replica.highWatermark)) {
        let state = this.last
        for (const { key, value } of recordsOf(batch)) {
          state = this.#after(state, JSON.parse(key ?? ''), JSON.parse(value ?? 'null'))
        }
        checkReferences(state)
        this.states.push(state)
        this.endOffset = batch.endOffset
      }
    }
  }

  #after(
    state: State,
    key: { readonly keytype: string; readonly subject: string | null; readonly version?: number },
    value: (Stored & { readonly compatibilityLevel: string }) | null,
  ): State {
    const { keytype, subject, version } = key
    if (keytype === 'CONFIG') {
      const levels = new Map(state.levels)
      if (value === null) levels.delete(subject)
      else levels.set(subject, value.compatibilityLevel)
      return { ...state, levels }
    }
    if (keytype === 'DELETE_SUBJECT' && value !== null) {
      const isHit = (each: Stored) => each.subject === subject && each.version <= value.version
      const versions = state.versions.map(each => (isHit(each) ? { ...each, deleted: true } : each))
      return { ...state, versions }
    }
    if (keytype !== 'SCHEMA') return state
    const versions = state.versions.filter(v => v.subject !== subject || v.version !== version)
    if (value === null) return { ...state, versions }
    const meaning = meaningOf(value)
    const before = this.meanings.get(value.id) ?? meaning
    demand('REG-1', before === meaning, () => `id ${value.id} was ${before} and is now ${meaning}`)
    this.meanings.set(value.id, meaning)
    if (!value.deleted) checkNewVersion(state, value)
    versions.push(value)
    versions.sort((a, b) => a.subject.localeCompare(b.subject) || a.version - b.version)
    return { ...state, versions }
  }
}

function checkNewVersion(state: State, added: Stored): void {
  const { subject, version, id } = added
  const meaning = meaningOf(added)
  for (const other of state.versions) {
    const isSame = meaningOf(other) === meaning
    const isTwice =
      other.subject === subject && (other.version >= version || (isSame && !other.deleted))
    demand('REG-2', !isTwice && isSame === (other.id === id), () => {
      return `${JSON.stringify(added)} was registered after ${JSON.stringify(other)}`
    })
  }
  const level = levelOf(state, subject)
  const live = liveVersions(state, subject)
  for (const old of level.endsWith('TRANSITIVE') ? live : live.slice(-1)) {
    const isBackward = /^(NONE|FORWARD)/.test(level) || canRead(added, old)
    const isForward = /^(NONE|BACKWARD)/.test(level) || canRead(old, added)
    demand('REG-4', isBackward && isForward, () => {
      return `${meaning} followed ${meaningOf(old)} in ${subject} at level ${level}`
    })
  }
}

/** The load's fields have one type, so only a missing field without a default is a problem. */
function canRead(reader: Stored, writer: Stored): boolean {
  const written = new Set(fieldsOf(writer.schema).map(({ name }) => name))
  return fieldsOf(reader.schema).every(each => 'default' in each || written.has(each.name))
}

function checkReferences({ versions }: State): void {
  for (const { references = [], deleted, id } of versions) {
    for (const { subject, version } of references) {
      const target = versions.find(each => each.subject === subject && each.version === version)
      demand('REG-4', target !== undefined && (deleted || !target.deleted), () => {
        return `schema ${id} refers to version ${version} of ${subject}, which is deleted`
      })
    }
  }
}
