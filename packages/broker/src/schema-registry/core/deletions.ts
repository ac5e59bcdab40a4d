// Soft and permanent deletion of versions and subjects. A soft-deleted schema can still be read by
// its id, so the schemas that it refers to must stay until it is deleted permanently (REG-4).

import { RegistryError, subjectNotFound } from './errors.ts'
import { foundVersion } from './reads.ts'
import { recordOf, type SchemaTable, type Version } from './schema-table.ts'
import { demandWritable } from './settings.ts'
import type { Decision, RegistryRecord } from './types.ts'

export function deleteVersion(
  table: SchemaTable,
  subject: string,
  number: number,
  isPermanent: boolean,
): Decision {
  const found = foundVersion(table, subject, number, isPermanent || number !== -1)
  const { version } = found
  demandWritable(table, subject)
  const what = `Subject '${subject}' Version ${version}`
  if (found.deleted && !isPermanent) {
    const problem = 'was soft deleted. Set permanent=true to delete permanently'
    throw new RegistryError('versionSoftDeleted', `${what} ${problem}`)
  }
  if (!found.deleted && isPermanent) {
    const problem = 'was not deleted first before being permanently deleted'
    throw new RegistryError('versionNotSoftDeleted', `${what} ${problem}`)
  }
  demandUnreferenced(table, [found], isPermanent)
  if (isPermanent) return { records: removal(table, subject, [found]), body: version }
  const value = { ...recordOf(found), deleted: true }
  const isLast = table.versionsOf(subject, false).length === 1
  const settings = isLast ? settingsRemoval(table, subject) : []
  return { records: [{ kind: 'schema', subject, version, value }, ...settings], body: version }
}

export function deleteSubject(table: SchemaTable, subject: string, isPermanent: boolean): Decision {
  const last = table.latest(subject, true)
  if (last === undefined) throw subjectNotFound(subject)
  demandWritable(table, subject)
  const isLive = table.latest(subject, false) !== undefined
  if (!isLive && !isPermanent) {
    const problem = 'was soft deleted. Set permanent=true to delete permanently'
    throw new RegistryError('subjectSoftDeleted', `Subject '${subject}' ${problem}`)
  }
  if (isLive && isPermanent) {
    const problem = 'was not deleted first before being permanently deleted'
    throw new RegistryError('subjectNotSoftDeleted', `Subject '${subject}' ${problem}`)
  }
  const versions = table.versionsOf(subject, isPermanent)
  demandUnreferenced(table, versions, isPermanent)
  const records: RegistryRecord[] = isPermanent
    ? removal(table, subject, versions)
    : [{ kind: 'deleteSubject', subject, value: last.version }, ...settingsRemoval(table, subject)]
  return { records, body: versions.map(({ version }) => version) }
}

function removal(table: SchemaTable, subject: string, gone: readonly Version[]): RegistryRecord[] {
  const records: RegistryRecord[] = [{ kind: 'highestId', value: table.highestId }]
  for (const { version } of gone)
    records.push({ kind: 'schema', subject, version, value: undefined })
  if (gone.length === table.versionsOf(subject, true).length) {
    records.push({ kind: 'deleteSubject', subject, value: undefined })
  }
  return records
}

/** As in Confluent's registry, a subject's config and mode go with its last version. */
function settingsRemoval({ configs, modes }: SchemaTable, subject: string): RegistryRecord[] {
  const records: RegistryRecord[] = []
  if (configs.has(subject)) records.push({ kind: 'config', subject, value: undefined })
  if (modes.has(subject)) records.push({ kind: 'mode', subject, value: undefined })
  return records
}

function demandUnreferenced(
  table: SchemaTable,
  versions: readonly Version[],
  isPermanent: boolean,
): void {
  const gone = new Set(versions)
  const blocks = (use: Version): boolean => !gone.has(use) && (isPermanent || !use.deleted)
  for (const each of versions) {
    const referrer = table.referrersOf(each).find(({ uses }) => [...uses].some(blocks))
    if (referrer === undefined) continue
    throw new RegistryError(
      'referenceExists',
      `One or more references exist to version ${each.version} of subject '${each.subject}'; ` +
        `first delete the versions with schema id ${referrer.id}${isPermanent ? ' permanently' : ''}`,
    )
  }
}
