// What the rules for JSON Schema's keywords get: the reader's node, and all that is known of the
// writer's values at that place.

import type { Comparison } from '../comparison.ts'
import type { JsonType, Node } from './node.ts'

export interface Context {
  readonly comparison: Comparison
  readonly isLenient: boolean
  readonly reader: Node
  /** A written value satisfies each of these. */
  readonly writers: readonly Node[]
  readonly types: readonly JsonType[]
  /** The values that can be written, if they are listed. */
  readonly values: readonly unknown[] | undefined
  /** Why a value that satisfies all of `writers` may not satisfy `reader`. */
  includes(reader: Node, writers: readonly Node[]): readonly string[]
  /** Undefined if the pattern cannot be matched in linear time. */
  matches(pattern: string, text: string): boolean | undefined
}

/** The message for a keyword of the reader that the writer's values may break. */
export function stricter(
  { comparison, reader }: Context,
  keyword: string,
  value?: unknown,
): string {
  const { labels } = comparison
  return (
    `${reader.path} has "${keyword}"${value === undefined ? '' : `: ${value}`} in ${labels.reader}, ` +
    `which data of ${labels.writer} may not satisfy. Make it the same in both.`
  )
}

export function isEmpty(problems: readonly string[]): boolean {
  return problems.length === 0
}
