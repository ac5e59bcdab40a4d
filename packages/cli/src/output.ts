// Results go to standard output, as a table for people or JSON for programs. All other messages go
// to standard error. Names are untrusted input, so control characters are escaped before they reach
// a terminal.

import { styleText } from 'node:util'
import type { Outcome } from '@klamm/client'
import Table from 'cli-table3'
import { Exit, type exitCodes, exitOf } from './exit-codes.ts'

export interface OutputOptions {
  readonly format?: 'table' | 'json'
}

type Cell = string | number | boolean | undefined

/** A table column. The JSON output may have more fields than the table has columns. */
export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => Cell
}

export function isHumanReadable({ format }: OutputOptions): boolean {
  return format === undefined ? process.stdout.isTTY === true : format === 'table'
}

/** Prints a table, or the unmodified rows as JSON. */
export function printRows<Row>(
  options: OutputOptions,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
): void {
  if (!isHumanReadable(options)) {
    printJson(rows)
    return
  }
  if (rows.length === 0) {
    printStatus('no results')
    return
  }
  const table = new Table({
    head: columns.map(({ title }) => styleText('bold', title)),
    chars: borderlessChars,
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 2 },
  })
  for (const row of rows) table.push(columns.map(({ cell }) => textOf(cell(row))))
  writeFormatted(table.toString())
}

/** Prints a single object, one field per line. */
export function printFields(
  options: OutputOptions,
  facts: Readonly<Record<string, Cell | readonly Cell[]>>,
): void {
  if (!isHumanReadable(options)) {
    printJson(facts)
    return
  }
  const width = Math.max(...Object.keys(facts).map(name => name.length))
  for (const [name, value] of Object.entries(facts)) {
    const text = Array.isArray(value) ? value.map(textOf).join(', ') : textOf(value as Cell)
    writeFormatted(`${styleText('bold', textOf(name).padEnd(width))}  ${text}`)
  }
}

export function printJson(value: unknown): void {
  writeFormatted(jsonText(value))
}

export function jsonText(value: unknown): string {
  const text = JSON.stringify(value, jsonValue, process.stdout.isTTY ? 2 : undefined)
  // The newlines that JSON.stringify leaves belong to its formatting.
  return printable(text)
}

/** Writes each argument as one line, whatever the names in it contain. */
export function write(...lines: readonly string[]): void {
  writeFormatted(lines.map(oneLine).join('\n'))
}

/** Writes text with styles or several lines, whose untrusted parts the caller has escaped. */
export function writeFormatted(text: string): void {
  process.stdout.write(`${text}\n`)
}

/** Like `write`, to standard error: progress, hints and confirmations. */
export function printStatus(...lines: readonly string[]): void {
  process.stderr.write(`${lines.map(oneLine).join('\n')}\n`)
}

/** Prints the reason, and returns the error that ends the command. */
export function exitWith(code: keyof typeof exitCodes, reason: string): Exit {
  printStatus(reason)
  return new Exit(code)
}

/** The lines of a report. All but the first are indented, so that none can pass for a message. */
export function reportLines(text: string): string[] {
  return text
    .split('\n')
    .map((line, at) => (at === 0 || /^(?: |$)/.test(line) ? line : `  ${line}`))
}

/**
 * Prints one line per item of an admin operation: the item's name followed by `done`, or its error.
 * Then throws Exit if any item failed.
 */
export function printOutcomes(outcomes: readonly Outcome<string, unknown>[], done: string): void {
  for (const { key, error } of outcomes) {
    printStatus(error === undefined ? `${key} ${done}` : `klamm: ${error.message}`)
  }
  const failed = outcomes.find(({ error }) => error !== undefined)?.error
  if (failed !== undefined) throw new Exit(exitOf(failed.code))
}

/** Formats a count with its noun: `1 record`, `2 records`. */
export function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? '' : 's'}`
}

function jsonValue(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}`
  if (value instanceof Map) return Object.fromEntries(value)
  return value instanceof Set ? [...value] : value
}

function textOf(value: Cell): string {
  return value === undefined ? '-' : printable(`${value}`).replace(/[\n\t]/g, escaped)
}

/** Like `printable`, and also escapes newlines. */
export function oneLine(text: string): string {
  return printable(text).replaceAll('\n', '\\n')
}

/**
 * Makes text safe for a terminal: escapes the control characters except newline and tab, Unicode's
 * line separators, and the characters that reverse the direction of the rest of a line.
 */
export function printable(text: string): string {
  return text.replace(/[[\p{Cc}\u2028-\u202e\u2066-\u2069]--[\n\t]]/gv, escaped)
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}

/** Table style without borders: easy to read and to process with other tools. */
const borderlessChars = Object.fromEntries(
  [
    'top',
    'top-mid',
    'top-left',
    'top-right',
    'bottom',
    'bottom-mid',
    'bottom-left',
    'bottom-right',
    'left',
    'left-mid',
    'mid',
    'mid-mid',
    'right',
    'right-mid',
    'middle',
  ].map(name => [name, '']),
)
