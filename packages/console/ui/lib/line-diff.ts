// Compares two texts line by line, for the difference between two versions of a schema.

import { diffLines } from 'diff'

export interface DiffLine {
  /** `gap` stands for unchanged lines that are left out, and its text says how many. */
  readonly kind: 'added' | 'removed' | 'same' | 'gap'
  readonly text: string
}

/** The unchanged lines that are shown before and after a change. */
const contextLines = 4

/** The work grows with the square of the number of changed lines. */
const maxChangedLines = 1_000

/** Empty if the texts are equal, and undefined if they differ too much to be compared. */
export function lineDiff(before: string, after: string): DiffLine[] | undefined {
  const ended = (text: string): string => `${text.trimEnd()}\n`
  const options = { maxEditLength: maxChangedLines, stripTrailingCr: true }
  const parts = diffLines(ended(before), ended(after), options)
  if (parts?.every(({ added, removed }) => !added && !removed)) return []
  return parts?.flatMap(({ added, removed, value }, i): DiffLine[] => {
    const kind = added ? 'added' : removed ? 'removed' : 'same'
    const lines = value
      .slice(0, -1)
      .split('\n')
      .map((text): DiffLine => ({ kind, text }))
    const head = i === 0 ? 0 : contextLines
    const hidden = lines.length - head - (i === parts.length - 1 ? 0 : contextLines)
    if (kind !== 'same' || hidden < 2) return lines
    return lines.toSpliced(head, hidden, { kind: 'gap', text: `${hidden} unchanged lines` })
  })
}
