// The simulator's command line.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { parseCount, parseDuration, parseFirstSeed, parseSeed } from './options.ts'

function sim(...args: string[]) {
  const main = fileURLToPath(new URL('./main.ts', import.meta.url))
  return spawnSync(process.execPath, [main, ...args], { encoding: 'utf8' })
}

test('a long run starts at a random seed and prints it', () => {
  const { stdout, status } = sim('--minutes', '0.0000001', '--seconds', '0.1')
  expect(Number(/^first seed: (\d+)$/m.exec(stdout)?.[1])).toBeGreaterThan(1)
  expect(status).toBe(0)
  expect(parseFirstSeed('random')).not.toBe(parseFirstSeed('random'))
})

test('an invalid value is reported with its option', () => {
  const { stderr, status } = sim('--seeds', '10k')
  expect(stderr).toMatch(/--seeds.*'10k' is invalid. It must be an integer from 1/)
  expect(status).toBe(1)
})

test('seeds are decimal or hexadecimal integers; counts and durations are positive', () => {
  expect(['0', '0xff', '140737488355328'].map(parseSeed)).toEqual([0, 255, 2 ** 47])
  for (const text of ['', '-1', '1.5', '1e3', 'random', '9007199254740993']) {
    expect(() => parseSeed(text)).toThrow('must be an integer')
  }
  expect(() => parseCount('0')).toThrow('must be an integer from 1')
  for (const text of ['0', '-5', '5m']) expect(() => parseDuration(text)).toThrow('greater than 0')
})
