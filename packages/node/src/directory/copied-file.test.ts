import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { readWithCopy, repairWithCopy, writeWithCopy } from './copied-file.ts'

const text = '{"lineage":"abcdefgh","count":12}\n'

function written(): string {
  const directory = temporaryDirectory()
  const path = join(directory, 'state.json')
  expect(readWithCopy(path)).toBeUndefined()
  writeWithCopy(path, text)
  return path
}

test.each(['', '.copy'])('no damage to state.json%s changes what is read', suffix => {
  const path = written()
  const intact = readFileSync(path + suffix)
  const damages = [...intact.keys()].flatMap(at => [
    intact.map((byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte)),
    Buffer.from(intact).fill(0xff, at),
    intact.subarray(0, Math.min(at, intact.length - 2)),
  ])
  for (const bytes of damages) {
    writeFileSync(path + suffix, bytes)
    expect(readWithCopy(path)).toBe(text)
  }
  rmSync(path + suffix)
  expect(readWithCopy(path)).toBe(text)
  repairWithCopy(path)
  expect(readFileSync(path + suffix)).toEqual(intact)
})

test('what a release without the copy has written replaces the copy', () => {
  const path = written()
  const later = '{"lineage":"abcdefghijklmnop"}\n'
  writeFileSync(path, later)
  repairWithCopy(path)
  rmSync(path)
  expect(readWithCopy(path)).toBe(later)
})

test.each([
  [13, 13],
  [11, 12],
])('a counter of 12 that was changed to %i without the copy is %i', (changed, expected) => {
  const path = written()
  writeFileSync(path, text.replace('12', `${changed}`))
  expect(readWithCopy(path, 'count')).toBe(text.replace('12', `${expected}`))
  repairWithCopy(path, 'count')
  expect(readFileSync(path, 'utf8')).toBe(text.replace('12', `${expected}`))
})
