// Measures the length in lines of every function that has a block body.

import { type ESTree, Visitor } from 'rolldown/utils'
import { lineAt, type SourceFile } from './source-file.ts'

export interface FunctionLength {
  /** The line of the opening brace. */
  readonly line: number
  /** From the opening brace to the closing brace, inclusive. */
  readonly lineCount: number
  /** `lineCount` minus the lines of nested functions. */
  readonly ownLineCount: number
}

export function functionLengths({ text, program }: SourceFile): FunctionLength[] {
  const lengths: FunctionLength[] = []
  /** Measured bodies whose enclosing function has not been measured yet. */
  let pending: { readonly start: number; readonly lineCount: number }[] = []
  const measure = ({ body }: ESTree.Function | ESTree.ArrowFunctionExpression): void => {
    if (body?.type !== 'BlockStatement') return
    const line = lineAt(text, body.start)
    const lineCount = lineAt(text, body.end) - line + 1
    const nested = pending.filter(({ start }) => start > body.start)
    const ownLineCount = nested.reduce((rest, inner) => rest - inner.lineCount, lineCount)
    lengths.push({ line, lineCount, ownLineCount })
    pending = pending.filter(({ start }) => start < body.start)
    pending.push({ start: body.start, lineCount })
  }
  new Visitor({
    'FunctionDeclaration:exit': measure,
    'FunctionExpression:exit': measure,
    'ArrowFunctionExpression:exit': measure,
  }).visit(program)
  return lengths
}
