// A data directory that was wiped must not be mistaken for one that was never used.

import { chmodSync, existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { clearFirstStartMarker, isFirstStart, isUnused } from '@klamm/node/directory/first-start'
import { beforeEach, expect, test } from 'vitest'
import { Members } from './members.ts'
import { checkSpec } from './spec.ts'

let path: string

beforeEach(() => {
  path = temporaryDirectory()
})

async function directories(): Promise<string[]> {
  await using stack = new AsyncDisposableStack()
  const members = await Members.open(checkSpec({ dataDirectory: path }), stack)
  return members.options().map(({ dataDirectory }) => dataDirectory ?? '')
}

test('a new cluster’s directories have a first-start marker until their brokers start', async () => {
  const [first = '', ...others] = await directories()
  expect(others).toHaveLength(2)
  expect([first, ...others].map(isFirstStart)).toEqual([true, true, true])
  await clearFirstStartMarker(first)
  // After an interrupted cluster start, the brokers that never started still have the marker.
  expect((await directories()).map(isFirstStart)).toEqual([false, true, true])
  await clearFirstStartMarker(first)
})

test('rejects a directory with broker data but no cluster.json, and deletes nothing', async () => {
  const [first = ''] = await directories()
  writeFileSync(join(first, 'records'), 'all there is')
  await clearFirstStartMarker(first)
  for (const name of ['cluster.json', 'cluster.json.copy']) rmSync(join(path, name))
  await expect(directories()).rejects.toThrow(
    'contains data in broker-1, but its cluster.json is missing',
  )
  expect(existsSync(join(first, 'records'))).toBe(true)
})

test('a directory with only lost+found and the lock file counts as unused', () => {
  mkdirSync(join(path, 'lost+found'))
  writeFileSync(join(path, '.lock'), '')
  expect(isUnused(path)).toBe(true)
  writeFileSync(join(path, 'records'), 'all there is')
  expect(isUnused(path)).toBe(false)
})

test('broker directories have mode 0700 even if their parent is world-readable', async () => {
  chmodSync(path, 0o755)
  const modes = (await directories()).map(directory => statSync(directory).mode & 0o777)
  expect(modes).toEqual([0o700, 0o700, 0o700])
})

test('a directory that is wiped later does not get the first-start marker again', async () => {
  for (const directory of await directories()) {
    await clearFirstStartMarker(directory)
    rmSync(directory, { recursive: true })
  }
  expect((await directories()).map(isFirstStart)).toEqual([false, false, false])
})
