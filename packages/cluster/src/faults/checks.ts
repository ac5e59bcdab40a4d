// Checks the arguments of the fault API. A fault that is accepted but has no effect would let a
// test pass for the wrong reason.

import { ConfigError } from '@klamm/base/env'
import { unknownName } from '@klamm/node/config/config-names'

/** Returns the options that are not undefined. `where` names the method, for the error message. */
export function checkedOptions(
  where: string,
  given: unknown,
  names: readonly string[],
): Record<string, unknown> {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    reject(`the options of ${where}`, 'an object', given)
  }
  const entries = Object.entries(given).filter(([, value]) => value !== undefined)
  const unknown = entries.find(([name]) => !names.includes(name))
  if (unknown !== undefined) throw new ConfigError(`${where}: ${unknownName(unknown[0], names)}`)
  return Object.fromEntries(entries)
}

export function checkInteger(name: string, value: unknown, min: number, max = 2 ** 31 - 1): void {
  const isValid = typeof value === 'number' && Number.isInteger(value)
  if (!isValid || value < min || value > max)
    reject(name, `an integer from ${min} to ${max}`, value)
}

export function checkPositive(name: string, value: unknown): void {
  if (typeof value !== 'number' || !(value > 0)) reject(name, 'a number greater than 0', value)
}

export function checkShare(share: unknown): void {
  checkPositive('share', share)
  if (Number(share) > 1) reject('share', 'at most 1', share)
}

export function checkText(name: string, value: unknown): void {
  if (typeof value !== 'string') reject(name, 'a string', value)
}

export function checkBrokerId(name: string, value: number, brokerIds: readonly number[]): void {
  if (!brokerIds.includes(value))
    reject(name, `the id of a broker (${brokerIds.join(', ')})`, value)
}

/** `hint` is appended to the message. */
export function reject(name: string, expected: string, value: unknown, hint = ''): never {
  throw new ConfigError(`${name} must be ${expected}, got ${shown(value)}${hint}`)
}

function shown(value: unknown): string {
  if (typeof value === 'string')
    return `'${value.length > 100 ? `${value.slice(0, 100)}...` : value}'`
  if (typeof value !== 'object' || value === null) return String(value)
  return Array.isArray(value) ? 'an array' : 'an object'
}
