// Parsers for the command-line options of the simulator.

import { randomInt } from 'node:crypto'
import { InvalidArgumentError } from 'commander'

/** Runs that start at random seeds below this are unlikely to overlap. */
const randomSeedBound = 2 ** 47
/** Leaves room to count upwards from any seed without leaving the safe integers. */
const maxInteger = 2 ** 52

export function randomSeed(): number {
  return randomInt(randomSeedBound)
}

export function parseSeed(text: string): number {
  return parseInteger(text, 0)
}

export function parseFirstSeed(text: string): number {
  return text === 'random' ? randomSeed() : parseSeed(text)
}

export function parseCount(text: string): number {
  return parseInteger(text, 1)
}

export function parseDuration(text: string): number {
  const value = /^\d*\.?\d+$/.test(text) ? Number(text) : 0
  if (value > 0 && Number.isFinite(value)) return value
  throw new InvalidArgumentError('It must be a number greater than 0.')
}

function parseInteger(text: string, min: number): number {
  const value = /^(\d+|0x[\da-f]+)$/i.test(text) ? Number(text) : -1
  if (value >= min && value <= maxInteger) return value
  throw new InvalidArgumentError(`It must be an integer from ${min} to ${maxInteger}.`)
}
