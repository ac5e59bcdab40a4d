// An emptied directory does not pass for one that was never used.

import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Members } from '../members.ts'
import { checkSpec } from '../spec.ts'
import { clearFirstStartMarker, isFirstStart, isUnused } from './first-start.ts'

let path: string

beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'klamm-first-start-'))
})

afterEach(() => {
  rmSync(path, { recursive: true, force: true })
})

async function directories(): Promise<string[]> {
  await using stack = new AsyncDisposableStack()
  const members = await Members.open(checkSpec({ dataDirectory: path }), stack)
  return members.options().map(({ dataDirectory }) => dataDirectory ?? '')
}

test('the directories of a new cluster are marked, until their brokers have started', async () => {
  const [first = '', ...others] = await directories()
  expect(others).toHaveLength(2)
  expect([first, ...others].map(isFirstStart)).toEqual([true, true, true])
  await clearFirstStartMarker(first)
  // A start of the cluster that was cut off is a first start still for those that had not begun.
  expect((await directories()).map(isFirstStart)).toEqual([false, true, true])
  await clearFirstStartMarker(first)
})

test('data without the file that says whose they are are refused, and stay', async () => {
  const [first = ''] = await directories()
  writeFileSync(join(first, 'records'), 'all there is')
  await clearFirstStartMarker(first)
  rmSync(join(path, 'cluster.json'))
  await expect(directories()).rejects.toThrow('has the data of broker-1 but no cluster.json')
  expect(existsSync(join(first, 'records'))).toBe(true)
})

test('a new file system is as good as an empty directory', () => {
  mkdirSync(join(path, 'lost+found'))
  writeFileSync(join(path, '.lock'), '')
  expect(isUnused(path)).toBe(true)
  writeFileSync(join(path, 'records'), 'all there is')
  expect(isUnused(path)).toBe(false)
})

test('nobody else on the host reads what brokers store, whoever may look around it', async () => {
  chmodSync(path, 0o755)
  const modes = (await directories()).map(directory => statSync(directory).mode & 0o777)
  expect(modes).toEqual([0o700, 0o700, 0o700])
})

test('a directory that is emptied afterwards is not marked again', async () => {
  for (const directory of await directories()) {
    await clearFirstStartMarker(directory)
    rmSync(directory, { recursive: true })
  }
  expect((await directories()).map(isFirstStart)).toEqual([false, false, false])
})
