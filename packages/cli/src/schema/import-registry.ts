// Copies one schema registry into another through their REST APIs: every version with its id, the
// soft deletions, and the configs. It writes only what is missing, so it can be run again.

import { isDeepStrictEqual } from 'node:util'
import {
  type SchemaReference,
  type SchemaRegistry,
  SchemaRegistryError,
} from '@klamm/client/schema-registry'

export interface ImportResult {
  subjects: number
  copiedVersions: number
  presentVersions: number
  softDeletedVersions: number
  changedConfigs: number
  /** What the target refused, or has in another form. */
  readonly problems: string[]
}

/** A version as the REST API has it, with the fields that the client's types leave out. */
interface Version {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schema: string
  readonly schemaType?: string
  readonly references?: readonly SchemaReference[]
  readonly metadata?: unknown
  readonly ruleSet?: unknown
}

type Config = Readonly<Record<string, unknown>>

/** Ends the paging of a source whose list never ends. */
const maxSubjects = 1_000_000

interface Listed {
  readonly all: readonly number[]
  readonly live: readonly number[]
}

interface Subject {
  readonly source: Listed
  readonly target: Listed
  /** The target's own mode for the subject, before the import. */
  readonly mode: string | undefined
  isImporting: boolean
}

export class RegistryImport {
  readonly #source: SchemaRegistry
  readonly #target: SchemaRegistry
  readonly #stopped: AbortSignal
  readonly #subjects = new Map<string, Subject>()
  /** By `keyOf`: whether the target has the version as the source has it. */
  readonly #visited = new Map<string, boolean>()
  /** The versions to soft-delete, each after those that it refers to. */
  readonly #deleted: Pick<Version, 'subject' | 'version'>[] = []
  readonly #result: ImportResult = {
    subjects: 0,
    copiedVersions: 0,
    presentVersions: 0,
    softDeletedVersions: 0,
    changedConfigs: 0,
    problems: [],
  }

  constructor(source: SchemaRegistry, target: SchemaRegistry, stopped: AbortSignal) {
    this.#source = source
    this.#target = target
    this.#stopped = stopped
  }

  async run(): Promise<ImportResult> {
    const result = this.#result
    try {
      for (const name of await allSubjects(this.#source)) {
        await this.#tolerating(name, () => this.#list(name))
      }
      for (const [subject, { source }] of this.#subjects) {
        for (const version of source.all) await this.#copy(subject, version)
      }
      for (const each of this.#deleted.reverse()) await this.#softDelete(each)
    } catch (error) {
      // If this fails too, the next run finds the mode and removes it.
      await this.#restoreModes().catch(() => {})
      throw error
    }
    await this.#restoreModes()
    // Deleting a subject's last version may remove its config, so configs come last.
    for (const subject of [undefined, ...this.#subjects.keys()]) await this.#copyConfig(subject)
    if (this.#stopped.aborted) result.problems.push('the import was interrupted; run it again')
    result.subjects = this.#subjects.size
    return result
  }

  async #list(subject: string): Promise<void> {
    if (this.#stopped.aborted) return
    if (subject.startsWith(':.')) {
      this.#result.problems.push(`${subject}: it is in a context, whose ids cannot be kept`)
      return
    }
    const [source, target, own] = await Promise.all([
      listed(this.#source, subject),
      listed(this.#target, subject),
      unlessMissing(this.#target.request('GET', modePath(subject))),
    ])
    const mode = (own as { readonly mode?: string } | undefined)?.mode
    // An import that was killed has left the mode behind.
    const isImporting = mode === 'IMPORT'
    this.#subjects.set(subject, {
      source,
      target,
      mode: isImporting ? undefined : mode,
      isImporting,
    })
  }

  /** Copies a version after those that it refers to. Resolves with whether the target has it. */
  async #copy(subject: string, version: number): Promise<boolean> {
    const key = keyOf(subject, version)
    const state = this.#subjects.get(subject)
    const known = this.#visited.get(key)
    if (known !== undefined || state === undefined || this.#stopped.aborted) return known ?? false
    this.#visited.set(key, false)
    const given = await fullVersion(this.#source, subject, version).catch(error =>
      this.#noteRefusal(key, error),
    )
    if (given === undefined) return false
    for (const reference of given.references ?? []) {
      if (await this.#copy(reference.subject, reference.version)) continue
      const missing = keyOf(reference.subject, reference.version)
      if (this.#stopped.aborted) return false
      this.#result.problems.push(`${key}: it refers to ${missing}, which was not copied`)
      return false
    }
    const isPresent = state.target.all.includes(version)
    const isDone = await this.#tolerating(key, () =>
      isPresent ? this.#compare(given) : this.#write(given, state),
    )
    if (!isDone) return false
    this.#visited.set(key, true)
    this.#result[isPresent ? 'presentVersions' : 'copiedVersions'] += 1
    const isLive = !isPresent || state.target.live.includes(version)
    if (isLive && !state.source.live.includes(version)) this.#deleted.push({ subject, version })
    if (!isLive && state.source.live.includes(version)) {
      this.#result.problems.push(`${key}: it is soft-deleted in the target, but not in the source`)
    }
    return true
  }

  async #compare(given: Version): Promise<void> {
    const { subject, version, id } = given
    const present = await fullVersion(this.#target, subject, version)
    if (present.id !== id) {
      throw new SchemaRegistryError(
        `it has id ${id} in the source, but ${present.id} in the target`,
      )
    }
    const isSame =
      present.schema === given.schema &&
      isDeepStrictEqual(present.references ?? [], given.references ?? [])
    if (isSame) return
    // The two registries may spell one schema differently.
    const path = `${subjectPath(subject)}?deleted=true`
    const found = await unlessMissing(this.#target.request('POST', path, schemaOf(given)))
    if ((found as Version | undefined)?.id === id) return
    throw new SchemaRegistryError(`id ${id} is another schema in the target`)
  }

  async #write(given: Version, state: Subject): Promise<void> {
    const { subject, version, id } = given
    if (!state.isImporting) {
      state.isImporting = true
      await this.#target.request('PUT', `${modePath(subject)}?force=true`, { mode: 'IMPORT' })
    }
    const body = { ...schemaOf(given), id, version }
    const answer = await this.#target.request('POST', `${subjectPath(subject)}/versions`, body)
    const stored = (answer as Version).id
    if (stored !== id) throw new SchemaRegistryError(`the target gave it id ${stored}, not ${id}`)
  }

  async #softDelete({ subject, version }: Pick<Version, 'subject' | 'version'>): Promise<void> {
    await this.#tolerating(keyOf(subject, version), async () => {
      await this.#target.delete(subject, { version })
      this.#result.softDeletedVersions += 1
    })
  }

  async #restoreModes(): Promise<void> {
    for (const [subject, { isImporting, mode }] of this.#subjects) {
      if (!isImporting) continue
      await this.#tolerating(`the mode of ${subject}`, async () => {
        if (mode !== undefined) await this.#target.request('PUT', modePath(subject), { mode })
        else await unlessMissing(this.#target.request('DELETE', modePath(subject)))
      })
    }
  }

  async #copyConfig(subject: string | undefined): Promise<void> {
    if (this.#stopped.aborted) return
    const path = subject === undefined ? '/config' : `/config/${encodeURIComponent(subject)}`
    const what = subject === undefined ? 'the global config' : `the config of ${subject}`
    const given = await configAt(this.#source, path).catch(error => {
      if (!isUnserved(error)) return this.#noteRefusal(what, error)
      if (subject === undefined) this.#result.problems.push(`the configs: ${error.message}`)
      return undefined
    })
    if (given !== undefined) await this.#tolerating(what, () => this.#putConfig(what, path, given))
  }

  async #putConfig(what: string, path: string, given: Config): Promise<void> {
    const before = await configAt(this.#target, path)
    const entries = Object.entries(given)
    if (entries.every(([name, value]) => isDeepStrictEqual(before[name], value))) return
    const { compatibilityLevel: compatibility, ...others } = given
    const put = async (config: Config): Promise<void> => {
      await this.#target.request('PUT', path, { compatibility, ...config })
    }
    if (!(await this.#tolerating(what, () => put(others))) && compatibility !== undefined) {
      // One setting that the target lacks must not cost the subject its level.
      const { compatibilityPolicy, normalize } = others
      await put({ compatibilityPolicy, normalize }).catch(error => {
        if (!isRefusal(error)) throw error
      })
    }
    // The target ignores settings that it does not know, so they differ in every run.
    const isChanged = !isDeepStrictEqual(before, await configAt(this.#target, path))
    if (isChanged) this.#result.changedConfigs += 1
  }

  async #tolerating(what: string, work: () => Promise<void>): Promise<boolean> {
    try {
      await work()
      return true
    } catch (error) {
      this.#noteRefusal(what, error)
      return false
    }
  }

  /** A refusal becomes one of the problems. An outage or a wrong password ends the import. */
  #noteRefusal(what: string, error: unknown): undefined {
    if (!isRefusal(error)) throw error
    this.#result.problems.push(`${what}: ${error.message}`)
  }
}

function isRefusal(error: unknown): error is SchemaRegistryError {
  return error instanceof SchemaRegistryError && !error.retriable && error.status !== 401
}

/** Whether the registry has no such endpoint. */
function isUnserved(error: unknown): error is SchemaRegistryError {
  return error instanceof SchemaRegistryError && [404, 405, 501].includes(error.status ?? 0)
}

/** A registry may limit a list without saying so, and may ignore or refuse `offset`. */
async function allSubjects(registry: SchemaRegistry): Promise<Set<string>> {
  const names = new Set(await registry.subjects({ deleted: true }))
  for (let count = 0; names.size > count;) {
    count = names.size
    if (count > maxSubjects) {
      throw new SchemaRegistryError(`the source lists more than ${maxSubjects} subjects`)
    }
    const path = `/subjects?deleted=true&offset=${count}`
    const page = await registry.request('GET', path).catch(error => {
      if (![400, 422].includes(error.status)) throw error
    })
    if (Array.isArray(page)) for (const name of page) names.add(name)
  }
  return names
}

async function listed(registry: SchemaRegistry, subject: string): Promise<Listed> {
  // In this order, a version that is registered in between is not taken for a deleted one.
  const all = (await unlessMissing(registry.versions(subject, { deleted: true }))) ?? []
  const live = all.length === 0 ? [] : ((await unlessMissing(registry.versions(subject))) ?? [])
  return { all: all.sort((a, b) => a - b), live }
}

async function fullVersion(
  registry: SchemaRegistry,
  subject: string,
  version: number,
): Promise<Version> {
  const path = `${subjectPath(subject)}/versions/${Number(version)}?deleted=true`
  return { ...((await registry.request('GET', path)) as Version), subject, version }
}

async function configAt(registry: SchemaRegistry, path: string): Promise<Config> {
  const config = (await unlessMissing(registry.request('GET', path))) ?? {}
  return Object.fromEntries(Object.entries(config).filter(([, value]) => value !== null))
}

function schemaOf({ schema, schemaType, references, metadata, ruleSet }: Version): object {
  return { schema, schemaType, references, metadata, ruleSet }
}

async function unlessMissing<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer
  } catch (error) {
    const isMissing = error instanceof SchemaRegistryError && error.status === 404
    if (isMissing && !error.retriable) return undefined
    throw error
  }
}

function keyOf(subject: string, version: number): string {
  return `version ${version} of ${subject}`
}

function subjectPath(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}`
}

function modePath(subject: string): string {
  return `/mode/${encodeURIComponent(subject)}`
}
