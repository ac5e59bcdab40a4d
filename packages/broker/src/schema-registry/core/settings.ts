// Configs and modes, of one subject or of the registry.

import { RegistryError, subjectNotFound } from './errors.ts'
import type { SchemaTable } from './schema-table.ts'
import type { Config, Decision, Mode, Scope } from './types.ts'

/** Each setting comes from the subject, else from the global config, else from the default. */
export function effectiveConfig({ configs }: SchemaTable, scope: Scope) {
  return { compatibilityLevel: 'BACKWARD' as const, ...configs.get(null), ...configs.get(scope) }
}

export function effectiveMode({ modes }: SchemaTable, scope: Scope): Mode {
  const global = modes.get(null) ?? 'READWRITE'
  return global === 'READONLY_OVERRIDE' ? global : (modes.get(scope) ?? global)
}

export function demandWritable(table: SchemaTable, scope: Scope): void {
  if (!effectiveMode(table, scope).startsWith('READONLY')) return
  const what = scope === null ? 'The registry' : `Subject ${scope}`
  throw new RegistryError('notPermitted', `${what} is in read-only mode`)
}

export function readConfig(table: SchemaTable, scope: Scope, mayInherit: boolean): Config {
  if (scope === null || mayInherit || table.configs.has(scope)) return effectiveConfig(table, scope)
  throw new RegistryError(
    'levelNotConfigured',
    `Subject '${scope}' does not have subject-level compatibility configured`,
  )
}

export function setConfig(table: SchemaTable, subject: Scope, change: Config): Decision {
  demandWritable(table, subject)
  const value = { ...table.configs.get(subject), ...change }
  const { compatibilityLevel: compatibility, ...others } = change
  return { records: [{ kind: 'config', subject, value }], body: { compatibility, ...others } }
}

/** Responds with the config that was in force. */
export function deleteConfig(table: SchemaTable, subject: Scope): Decision {
  if (subject !== null && !table.configs.has(subject)) throw subjectNotFound(subject)
  demandWritable(table, subject)
  const body = effectiveConfig(table, subject)
  return { records: [{ kind: 'config', subject, value: undefined }], body }
}

export function readMode(table: SchemaTable, scope: Scope, mayInherit: boolean): { mode: Mode } {
  if (scope === null || mayInherit || table.modes.has(scope)) {
    return { mode: effectiveMode(table, scope) }
  }
  throw new RegistryError(
    'modeNotConfigured',
    `Subject '${scope}' does not have subject-level mode configured`,
  )
}

export function setMode(table: SchemaTable, subject: Scope, mode: Mode, force: boolean): Decision {
  if (mode === 'IMPORT' && !force && effectiveMode(table, subject) !== 'IMPORT') {
    const subjects = subject === null ? [...table.subjects.keys()] : [subject]
    if (subjects.some(each => table.latest(each, false) !== undefined)) {
      const problem =
        'Cannot import since found existing subjects; to import anyway, set force=true'
      throw new RegistryError('notPermitted', problem)
    }
  }
  return { records: [{ kind: 'mode', subject, value: mode }], body: { mode } }
}

export function deleteMode(table: SchemaTable, subject: Scope): Decision {
  if (subject !== null && !table.modes.has(subject)) throw subjectNotFound(subject)
  const body = { mode: table.modes.get(subject) ?? 'READWRITE' }
  return { records: [{ kind: 'mode', subject, value: undefined }], body }
}
