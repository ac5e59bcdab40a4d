// Parses a TypeScript file for the checks in this folder, and blanks out its comments, strings,
// template text and regular expressions, so that a pattern matches only code.

import { type ESTree, type ParseResult, parseSync, Visitor } from 'rolldown/utils'

interface Span {
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

export interface SourceFile {
  /** Relative to the repository root, with forward slashes. */
  readonly path: string
  readonly text: string
  /** `text` with spaces in place of comments and literals. Offsets and lines are unchanged. */
  readonly code: string
  readonly comments: readonly Span[]
  readonly program: ESTree.Program
}

export interface Problem {
  readonly path: string
  /** Starts at 1. */
  readonly line: number
  readonly message: string
}

/** Throws on a syntax error: the parser would return an empty tree, which passes every check. */
export function parseModule(path: string, text: string): ParseResult {
  const parsed = parseSync(path, text, { sourceType: 'module' })
  const [error] = parsed.errors
  if (error === undefined) return parsed
  throw new SyntaxError(`${path}:${lineAt(text, error.labels[0]?.start ?? 0)}: ${error.message}`)
}

export function sourceFile(path: string, text: string): SourceFile {
  const { program, comments } = parseModule(path, text)
  const spans: Span[] = program.hashbang ? [program.hashbang, ...comments] : [...comments]
  new Visitor({
    Literal(node) {
      if (typeof node.value === 'string' || 'regex' in node) spans.push(node)
    },
    // Its span includes the delimiters on both sides.
    TemplateElement: node => spans.push(node),
  }).visit(program)
  return { path, text, code: blankOut(text, spans), comments, program }
}

function blankOut(text: string, spans: readonly Span[]): string {
  let code = ''
  for (const { start, end } of spans.toSorted((a, b) => a.start - b.start)) {
    code += text.slice(code.length, start) + text.slice(start, end).replaceAll(/[^\n]/g, ' ')
  }
  return code + text.slice(code.length)
}

/** The line number of an offset, starting at 1. */
export function lineAt(text: string, position: number): number {
  let line = 1
  for (let at = text.indexOf('\n'); at !== -1 && at < position; at = text.indexOf('\n', at + 1)) {
    line += 1
  }
  return line
}

/** All matches of `pattern`, which must have the `g` flag, in the code of the file. */
export function matchesIn(file: SourceFile, pattern: RegExp): { line: number; text: string }[] {
  return [...file.code.matchAll(pattern)].map(match => ({
    line: lineAt(file.text, match.index + match[0].length - match[0].trimStart().length),
    text: match[0].trim(),
  }))
}
