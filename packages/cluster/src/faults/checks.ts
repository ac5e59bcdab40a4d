// Checks the arguments of the fault API. A fault that is accepted but has no effect would let a
// test pass for the wrong reason.

import { ConfigError } from '@klamm/base/env'
import { apiKeys, errorCodes } from '@klamm/protocol'
import type { AnswerFault } from './fault.ts'

export function checkAnswer(fault: AnswerFault): void {
  const { api, error, delayMs = 0, loses, times = 1, share = 1 } = fault
  if (!Object.hasOwn(apiKeys, api)) reject('api', "a Kafka API name such as 'Produce'", api)
  if (error !== undefined && !Object.hasOwn(errorCodes, error)) {
    reject('error', "a Kafka error name such as 'NOT_ENOUGH_REPLICAS'", error)
  }
  if (loses !== undefined && loses !== 'request' && loses !== 'answer') {
    reject('loses', "'request' or 'answer'", loses)
  }
  if (delayMs !== 0) checkPositive('delayMs', delayMs)
  if (error === undefined && loses === undefined && delayMs === 0) {
    throw new ConfigError("faults.answer() needs at least one of 'error', 'delayMs' and 'loses'")
  }
  checkPositive('times', times)
  checkShare(share)
}

export function checkPositive(name: string, value: number): void {
  if (typeof value !== 'number' || !(value > 0)) reject(name, 'a number greater than 0', value)
}

export function checkShare(share: number): void {
  checkPositive('share', share)
  if (share > 1) reject('share', 'at most 1', share)
}

export function checkText(name: string, value: string): void {
  if (typeof value !== 'string') reject(name, 'a string', value)
}

export function checkBrokerId(name: string, value: number, brokerIds: readonly number[]): void {
  if (!brokerIds.includes(value))
    reject(name, `the id of a broker (${brokerIds.join(', ')})`, value)
}

function reject(name: string, expected: string, value: unknown): never {
  const got = typeof value === 'string' ? `'${value}'` : String(value)
  throw new ConfigError(`${name} must be ${expected}, got ${got}`)
}
