// Runs `klamm bench compare`, which needs no cluster.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'

const usual = [98, 99, 100, 101, 102]
const noisy = [20, 50, 80, 150, 200]

function saved(speeds: readonly number[], more: object = {}): string {
  const path = join(temporaryDirectory(), 'result.json')
  const rounds = speeds.map(recordsPerSecond => ({ records: 1, recordsPerSecond }))
  const result = { settings: { workload: 'consume' }, isInterrupted: false, rounds, ...more }
  writeFileSync(path, JSON.stringify(result))
  return path
}

const compare = (...args: string[]) => klamm('bench', 'compare', saved(usual), ...args, '--json')

test.each<[number[], string[], string, number]>([
  [usual, [], 'none', 0],
  [[60, 65, 70, 75, 95], [], 'slower', 11],
  [[60, 65, 70, 75, 95], ['--threshold', '40'], 'none', 0],
  [noisy, [], 'inconclusive', 12],
  [[20, 40, 50, 150, 200], [], 'inconclusive', 12],
  [noisy, ['--strict'], 'inconclusive', 12],
  [[100], [], 'inconclusive', 12],
])('the rounds %j with %j are %s, and exit with %i', async (speeds, flags, verdict, expected) => {
  const { code, out } = await compare(saved(speeds), ...flags)
  expect({ code, ...JSON.parse(out) }).toMatchObject({ code: expected, verdict })
})

test.each<[object, number, string]>([
  [{ loss: { status: 'lost' } }, 10, 'has lost records'],
  [{ backlog: { isDrained: false } }, 12, 'did not drain'],
  [{ errors: [{}] }, 1, 'had errors'],
  [{ settings: { workload: 'queue' } }, 2, 'its workload must be "queue"'],
  [{ settings: {} }, 2, 'settings.workload must be a string'],
])('a result with %j exits with %i', async (more, code, message) => {
  const err = expect.stringContaining(message)
  expect(await compare(saved(usual, more))).toMatchObject({ code, err })
})
