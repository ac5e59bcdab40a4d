// Whether today's tests still contain those of a release. A break usually comes with an edit of the
// test that would have shown it, so CI runs the released form of every test file that was edited.

import { parseSync } from 'rolldown/utils'

/** It changes when a file moves to another folder. */
const startOfPath = /(['`])(?:\.\.?\/)+/g

/** False if today's file has only gained tests, helpers, imports, or comments between them. */
export function isEdited(released: string, today: string | undefined): boolean {
  if (today === undefined) return true
  if (today === released) return false
  const kept = new Set(statementsOf(today))
  return statementsOf(released).some(statement => !kept.has(statement))
}

function statementsOf(source: string): string[] {
  return parseSync('test.ts', source)
    .program.body.filter(({ type }) => type !== 'ImportDeclaration')
    .map(({ start, end }) => source.slice(start, end).replaceAll(startOfPath, '$1'))
}
