// Message filters as they are kept in the URL and shown to the user.

import type { Filter } from '../../src/api/messages.ts'

export const operators: Readonly<Record<Filter['op'], string>> = {
  contains: 'contains',
  equals: 'equals',
  startsWith: 'starts with',
  lt: 'is less than',
  gt: 'is greater than',
  exists: 'exists',
}

/** Parses the filters in the URL. Returns undefined if `json` is not a list of filters. */
export function parseFilters(json: string | null): Filter[] | undefined {
  try {
    const parsed: unknown = JSON.parse(json ?? '[]')
    return Array.isArray(parsed) && parsed.every(isFilter) ? parsed : undefined
  } catch {
    return undefined
  }
}

export function describeFilter({ field, path, op, value, not }: Filter): string {
  const subject = path === undefined ? field : `${field}${field === 'header' ? ' ' : '.'}${path}`
  const condition = `${subject} ${operators[op]}${value === undefined ? '' : ` ${value}`}`
  return not === true ? `not (${condition})` : condition
}

function isFilter(item: unknown): item is Filter {
  if (typeof item !== 'object' || item === null) return false
  const { field, op, path = '', value = '' } = item as Record<string, unknown>
  const areStrings = [field, op, path, value].every(each => typeof each === 'string')
  return areStrings && Object.hasOwn(operators, op as string)
}
