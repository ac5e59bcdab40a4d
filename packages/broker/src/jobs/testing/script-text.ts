// Converts between the text of the rules' scripts and the bodies of a job store's requests. It goes
// by the names of fields, so a new field or operation needs no code here.

import { Buffer } from 'node:buffer'
import type { ScriptCommand } from '@klamm/base/testing'

export type Fields = Record<string, unknown>

/** The wall time `@0`: a Monday, at midnight in UTC. */
export const startMs = Date.UTC(2030, 0, 7)

const units = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }
const base64Fields = new Set(['data', 'value', 'values', 'result', 'progress', 'validations'])
const listFields = new Set([
  ...'ids parts states values dependsOn repeats keeps numbers serving voters isr demoted'.split(
    ' ',
  ),
  ...'offsets events known'.split(' '),
])

/** Parses `true`, `null`, a number, a duration such as `1h30m`, a time such as `@5s`, or text. */
export function parseValue(text: string): unknown {
  if (/^(true|false|null|-?[\d.]+)$/.test(text)) return JSON.parse(text)
  if (/^@[-\d]/.test(text)) return startMs + Number(parseValue(text.slice(1)))
  if (!/^-?(\d+(ms|[dhms]))+$/.test(text)) return text
  let ms = 0
  for (const [, count, unit] of text.matchAll(/(\d+)(ms|[dhms])/g)) {
    ms += Number(count) * units[unit as keyof typeof units]
  }
  return text.startsWith('-') ? -ms : ms
}

/** The command's unread arguments. `a.b=1` is a nested field, and a key alone is true. */
export function fieldsOf(command: ScriptCommand): Fields {
  const fields: Fields = {}
  for (const key of command.unread()) {
    const path = key.split('.')
    const name = path.pop() as string
    const isBase64 = base64Fields.has(name) && command.name !== 'erase'
    const values = command
      .list(key)
      .map(text => (isBase64 && text !== 'null' ? base64Of(text) : parseValue(text)))
    let owner = fields
    for (const each of path) {
      owner[each] ??= {}
      owner = owner[each] as Fields
    }
    const [first = true] = values
    owner[name] = listFields.has(name) || values.length > 1 ? values : first
  }
  return fields
}

/** `x*1000` stands for that many of `x`. */
export function base64Of(text: string): string {
  const expanded = text.replace(/^(.)\*(\d+)$/, (_, char: string, count) => char.repeat(count))
  return Buffer.from(expanded).toString('base64')
}

export function textOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString()
}

/** A value on one line, in the notation of the arguments. `name` is that of its field. */
export function format(value: unknown, name = ''): string {
  if (Array.isArray(value)) return `(${value.map(each => format(each, name || 'item')).join(', ')})`
  if (typeof value === 'number') {
    if (value > startMs / 2) return `@${formatDuration(value - startMs)}`
    return name.endsWith('Ms') ? formatDuration(value) : `${value}`
  }
  if (typeof value === 'string') {
    const text = base64Fields.has(name) ? textOf(value) : value
    const short = text.replace(/^(.)\1{99,}$/, `$1*${text.length}`)
    return /^\S+$/.test(short) ? short : JSON.stringify(short)
  }
  if (typeof value !== 'object' || value === null) return `${value}`
  if ('refused' in value) return `${value.refused}: ${(value as Fields).message}`
  const fields = Object.entries(value)
    .filter(([, each]) => each !== undefined && !(name === 'counts' && each === 0))
    .map(([key, each]) => `${key}=${format(each, key)}`)
  return name === '' ? fields.join(' ') : `{${fields.join(' ')}}`
}

/** Only these fields, so that a script does not change with those that it is not about. */
export function pick(value: unknown, paths: readonly string[]): unknown {
  if (paths.length === 0 || typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(each => pick(each, paths))
  if ('refused' in value) return value
  const picked: Fields = {}
  for (const [name = ''] of paths.map(path => path.split('.'))) {
    const inner = paths.filter(path => path.startsWith(`${name}.`))
    picked[name] = pick(
      (value as Fields)[name],
      inner.map(path => path.slice(name.length + 1)),
    )
  }
  return picked
}

function formatDuration(ms: number): string {
  let [text, rest] = [ms < 0 ? '-' : '', Math.abs(ms)]
  for (const [unit, size] of Object.entries(units)) {
    if (rest >= size) text += `${Math.floor(rest / size)}${unit}`
    rest %= size
  }
  return text || '0'
}
