// Reads a `client.properties` file as Kafka's tools do: parses Java's properties syntax, trims the
// values, and resolves references to Kafka's built-in config providers (KIP-297).

import { join } from 'node:path'
import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { type Pair, parseLines } from 'dot-properties'
import { checkedVariable } from './variables.ts'

export type Properties = ReadonlyMap<string, string>

/** A key in lower case, and the number of its line. */
export interface KeyLine {
  readonly key: string
  readonly line: number
}

type Provider = (path: string, key: string) => string | undefined

const providers: ReadonlyMap<string, Provider> = new Map<string, Provider>([
  ['FileConfigProvider', (path, key) => new Map(readPairs(path).map(({ pair }) => pair)).get(key)],
  ['DirectoryConfigProvider', (path, key) => readTextFile(join(path, key))],
  ['EnvVarConfigProvider', (_path, key) => checkedVariable(key)],
])

/** Matches a config provider reference: `${provider:path:key}` or `${provider:key}`. */
const reference = /\$\{([^}:$]*):(?:([^}:$]*):)?([^}$]*)\}/g

/**
 * The values of these properties are not trimmed, so that a user name or password can start or end
 * with a space. Kafka's Java client trims property values, but it has no properties with these
 * names. Only Klamm and librdkafka use them.
 */
const verbatimKeys = ['sasl.username', 'sasl.password']

/**
 * Reads the file, and converts its keys to lower case. Throws ConfigError, whose message never
 * includes a property value.
 */
export function readClientProperties(path: string): { properties: Properties; keys: KeyLine[] } {
  const lines = readPairs(path)
  const pairs = lines.map(({ pair }) => pair)
  // Kafka reads only lower-case keys, so a lower-case key overrides other spellings of that key.
  const exact = pairs.filter(([key]) => key === key.toLowerCase())
  const raw = new Map([...pairs, ...exact].map(([key, value]) => [key.toLowerCase(), value]))
  const names = (raw.get('config.providers') ?? '').split(',').map(name => name.trim())
  const resolve = (key: string, value: string): string =>
    value.replaceAll(reference, (whole, name: string, from: string | undefined, item: string) => {
      if (name === '' || !names.includes(name)) return whole
      const classKey = `config.providers.${name.toLowerCase()}.class`
      const provider = providers.get(raw.get(classKey)?.trim().split('.').at(-1) ?? '')
      if (provider === undefined) {
        throw new ConfigError(
          `${path}: ${classKey} must be one of ${[...providers.keys()].join(', ')}`,
        )
      }
      const found = provider(from ?? '', item)
      if (found === undefined) throw new ConfigError(`${path}: ${key}: ${whole} is not defined`)
      return found
    })
  const used = [...raw].filter(([key]) => /^(?:security|ssl|sasl)\./.test(key))
  const properties = new Map(
    used.map(([key, value]) => {
      const resolved = resolve(key, value)
      const isVerbatim = verbatimKeys.includes(key) && resolved === value
      return [key, isVerbatim ? value : trimmed(resolved)]
    }),
  )
  const keys = lines.map(({ pair: [key], line }) => ({ key: key.toLowerCase(), line }))
  return { properties, keys }
}

function readPairs(path: string): { pair: [key: string, value: string]; line: number }[] {
  const text = readTextFile(path)
  const pairs = parseLines(text, true).filter(line => line.type === 'PAIR') as Required<Pair>[]
  let [line, counted] = [1, 0]
  return pairs.map(({ key, value, range: [keyStart, , start, end] }) => {
    for (; counted < keyStart; counted++) if (text[counted] === '\n') line += 1
    const source = text.slice(start, end)
    const kept = source.slice(0, endOfText(source))
    const isEscaped = (kept.length - endOf(kept, char => char !== '\\')) % 2 === 1
    const blanks = source.slice(kept.length + (isEscaped ? 1 : 0))
    const meant = value.endsWith(blanks) ? value.slice(0, value.length - blanks.length) : value
    return { pair: [key, meant], line }
  })
}

/** Like Java's `String.trim`, which leaves Unicode spaces alone. */
function trimmed(text: string): string {
  return text.slice(Math.max(0, text.search(/[^\0- ]/)), endOfText(text))
}

function endOfText(text: string): number {
  return endOf(text, char => char > ' ')
}

/** The index after the last character that passes the test. */
function endOf(text: string, test: (char: string) => boolean): number {
  return text.split('').findLastIndex(test) + 1
}
