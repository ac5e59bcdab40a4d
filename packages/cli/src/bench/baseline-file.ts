// Reads the JSON result of an earlier run for a comparison.

import { ConfigError } from '@klamm/base/env'
import { readTextFile } from '@klamm/base/node'
import { InvalidArgumentError } from 'commander'
import type { ComparedRun } from './comparison.ts'
import { latencyFields, type RoundFigures } from './metrics.ts'
import { maxRounds } from './settings.ts'

/** The result of the longest run, with a point for each of its seconds, is smaller. */
const maxBytes = 128 * 2 ** 20

type Fields = Readonly<Record<string, unknown>>

/** Throws InvalidArgumentError unless the file has a result (of `workload`, if given). */
export function readResult(
  name: string,
  path: string,
  workload?: string,
  currentName?: string,
): ComparedRun {
  try {
    return parseBaseline(readTextFile(path, maxBytes), workload, currentName)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new InvalidArgumentError(`${name} ${path}: ${error.message}`)
  }
}

/** Throws ConfigError, which calls the other side of the comparison `currentName`. */
export function parseBaseline(
  text: string,
  workload?: string,
  currentName = 'this run',
): ComparedRun {
  const result = fieldsOf(parseJson(text), 'the content')
  const settings = fieldsOf(result.settings, 'settings')
  if (typeof settings.workload !== 'string') throw malformed('settings.workload', 'a string')
  if (workload !== undefined && settings.workload !== workload) {
    const found = JSON.stringify(settings.workload)
    throw new ConfigError(`its workload must be "${workload}", like ${currentName}'s, got ${found}`)
  }
  if (result.sweep !== undefined) throw new ConfigError('a sweep of rates cannot be a baseline')
  const { version, machine, errors, rounds, isInterrupted } = result
  if (rounds !== undefined && (!Array.isArray(rounds) || rounds.length > maxRounds))
    throw malformed('rounds', `a list of at most ${maxRounds} rounds`)
  if (typeof isInterrupted !== 'boolean') throw malformed('isInterrupted', 'true or false')
  // A result of 0.4.0 or earlier is a single round.
  const figures = rounds?.map((each, i) => roundOf(each, `rounds[${i}]`)) ?? [roundOf(result, '')]
  if (!figures.some(({ records }) => records > 0))
    throw new ConfigError('its run completed no records')
  return {
    version: typeof version === 'string' ? version : undefined,
    machine: machine === undefined ? undefined : fieldsOf(machine, 'machine'),
    settings,
    isInterrupted,
    errors: Array.isArray(errors) ? errors : [],
    rounds: figures,
    loss: result.loss ? Object(result.loss) : undefined,
    backlog: result.backlog ? Object(result.backlog) : undefined,
  }
}

function parseJson(text: string): unknown {
  if (text.trim() === '') {
    throw new ConfigError(
      'the file is empty. If the output is redirected to it, the shell has erased it',
    )
  }
  try {
    return JSON.parse(text)
  } catch (error) {
    throw malformed('the content', `JSON (${(error as Error).message})`)
  }
}

function roundOf(value: unknown, path: string): RoundFigures {
  const round = fieldsOf(value, path)
  const prefix = path === '' ? '' : `${path}.`
  const latencies = latencyFields
    .filter(field => round[field] !== undefined)
    .map(field => {
      const name = `${prefix}${field}`
      const { p50, p99 } = fieldsOf(round[field], name)
      return [field, { p50: figureOf(p50, `${name}.p50`), p99: figureOf(p99, `${name}.p99`) }]
    })
  return {
    records: figureOf(round.records, `${prefix}records`),
    recordsPerSecond: figureOf(round.recordsPerSecond, `${prefix}recordsPerSecond`),
    ...Object.fromEntries(latencies),
    backlog: speedOf(round.backlog, `${prefix}backlog`),
    replay: speedOf(round.replay, `${prefix}replay`),
  }
}

function speedOf(value: unknown, name: string): { recordsPerSecond: number } | undefined {
  if (value === undefined) return undefined
  const { recordsPerSecond } = fieldsOf(value, name)
  return { recordsPerSecond: figureOf(recordsPerSecond, `${name}.recordsPerSecond`) }
}

function fieldsOf(value: unknown, name: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields
  throw malformed(name, 'an object')
}

function figureOf(value: unknown, name: string): number {
  if (typeof value === 'number' && Number.isFinite(value) && value >= 0) return value
  throw malformed(name, 'a number that is not negative')
}

function malformed(name: string, expected: string): ConfigError {
  return new ConfigError(
    `${name} must be ${expected}; write a baseline with \`klamm bench --save\``,
  )
}
