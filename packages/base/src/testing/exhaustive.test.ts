// Tests the exhaustive enumeration of choices.

import { expect, test } from 'vitest'
import { type Choices, exhaustive, replayChoices } from './exhaustive.ts'

test('runs every sequence of choices exactly once', () => {
  const seen: string[] = []
  const cases = exhaustive(choices => {
    const first = choices.choose(3)
    // A later choice may depend on the result of an earlier one.
    seen.push(first === 1 ? `1${choices.pick(['a', 'b'])}` : `${first}${choices.boolean()}`)
  })
  expect(cases).toBe(6)
  expect(seen).toEqual(['0false', '0true', '1a', '1b', '2false', '2true'])
})

test('a generator that makes no choices has one case', () => {
  expect(exhaustive(() => {})).toBe(1)
})

test('a failure lists the choices that led to it, and replayChoices() reproduces it', () => {
  const run = (choices: Choices): void => {
    const pair = [choices.choose(3), choices.choose(3)]
    if (pair[0] === 2 && pair[1] === 1) throw new Error('found')
  }
  expect(() => exhaustive(run)).toThrow('found (choices [2, 1])')
  expect(() => replayChoices(run, [2, 1])).toThrow('found')
  replayChoices(run, [2, 2])
})

test('throws if there are more than maxCases cases', () => {
  const run = (choices: Choices): void => void (choices.choose(10) + choices.choose(10))
  expect(() => exhaustive(run, { maxCases: 99 })).toThrow('more than 99 cases')
  expect(exhaustive(run, { maxCases: 100 })).toBe(100)
})

test('throws if the generator is not deterministic', () => {
  let calls = 0
  expect(() => exhaustive(choices => void choices.choose(++calls + 1))).toThrow(
    'the same choices led to different options',
  )
})
