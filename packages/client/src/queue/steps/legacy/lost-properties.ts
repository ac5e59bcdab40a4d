// Names the properties of a step's error that are not stored, because a replay that tests one takes
// another branch. Job threads import this file.

import { warnOnce } from '../../../warn-once.ts'
import type { ErrorFields } from '../../errors/thrown.ts'

const [maxPaths, maxPathLength] = [8, 60]

/** Paths such as `cause.response`. Undefined if nothing is omitted or shortened. */
export function lostProperties(thrown: unknown, fields: ErrorFields): string[] | undefined {
  try {
    const paths = pathsIn(thrown, fields).slice(0, maxPaths)
    return paths.length === 0 ? undefined : paths.map(path => path.slice(0, maxPathLength))
  } catch {
    // A getter has thrown, as it would for the handler.
    return undefined
  }
}

function pathsIn(thrown: unknown, fields: ErrorFields): string[] {
  if (typeof thrown !== 'object') return []
  const { name: _name, stack: _stack, ...own } = Object(thrown)
  const { message, cause, errors } = Object(thrown)
  const kept: Record<string, unknown> = { ...fields.properties, message: fields.message }
  const inner = (path: string, value: unknown, copy: ErrorFields['cause']): string[] => {
    if (typeof copy === 'object') return pathsIn(value, copy).map(each => `${path}.${each}`)
    return value === copy ? [] : [path]
  }
  return Object.entries({ ...own, message, cause, errors }).flatMap(([key, value]) => {
    if (value === undefined) return []
    if (key === 'cause') return inner(key, value, fields.cause)
    if (key !== 'errors' || !Array.isArray(value)) return kept[key] === value ? [] : [key]
    return value.flatMap((each, i) => inner(`errors[${i}]`, each, fields.errors?.[i]))
  })
}

export function warnOfLostProperties(step: string, paths: readonly string[]): void {
  const list = paths.join(', ')
  warnOnce(
    'KLAMM_ERROR_PROPERTY',
    `a replay gets the error of the step ${step} with these properties omitted or shortened: ` +
      `${list}; if the handler tests one, catch the error inside the step and return that value`,
    list,
  )
}
