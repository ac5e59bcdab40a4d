import { expect, test } from 'vitest'
import { readFile } from '../../../scripts/repository.ts'
import { isEdited } from './changes.ts'
import { applyException } from './exception.ts'

const source = `test('adds … twice', async () => {
  await open()
  expect(await add()).toEqual({
    count: 1,
  })
  expect(size).toBe(1)
})`
const exception = {
  ...{ releases: [], file: 'a', corrected: 'It counted one.' },
  ...{ was: 'expect(await add', now: 'expect(await add()).toBe(2)' },
}
const refusing = { now: 'await expect(add()).rejects.toThrow()' }
const apply = (changes: object) => applyException(source, { ...exception, ...changes }, 'add fails')

test('an exception replaces one assertion, and keeps those after it', () => {
  expect(apply({})).toContain('open()\n  expect(await add()).toBe(2)\n  expect(size).toBe(1)')
  expect(apply({ when: 'i === 3' })).toMatch(/if \(i === 3\) \{.*toBe\(2\) \} else \{.*count: 1/s)
  expect(apply({ was: 'expect(', after: 'count' })).toMatch(/count: 1.*toBe\(2\)\n\}\)$/s)
  expect(apply({ ...refusing, admittedAs: 'add fails' })).toContain('rejects')
})

test.each([
  [{ was: 'expect(gone' }, 'matches 0 times'],
  [{ was: 'expect(' }, 'matches 2 times'],
  [{ was: 'count: 1' }, 'the start of a statement'],
  [{ was: 'test(' }, 'exactly one assertion'],
  [{ was: 'await open' }, 'exactly one assertion'],
  [{ now: 'await add()' }, 'the new result'],
  [{ now: 'reset(); expect(1).toBe(1)' }, 'the new result'],
  [refusing, 'is a break'],
  [{ admittedAs: 'not in the notes' }, 'is a break'],
])('the exception %j is refused', (changes, message) => {
  expect(() => apply(changes)).toThrow(message)
})

test('a test file counts as edited unless all its tests are still there, word for word', () => {
  expect(isEdited(source, `import 'a'\n// Why.\n${source}\ntest('more', () => {})`)).toBe(false)
  expect(isEdited(source, source.replace('await open()', 'await open()\noptIn()'))).toBe(true)
  expect(isEdited(source, source.replace('test(', 'test.skip('))).toBe(true)
  expect(isEdited(source, undefined)).toBe(true)
})

test('no release after 0.5.0 has a list of things that users must do', () => {
  const lists = readFile('docs/compatibility.md').match(/(?<=^#+ What to do for ).*/gm)
  expect(lists).toEqual(['0.5.0', '0.4.0', '0.3.0', '0.2.0'])
})

test('moving a test file is no edit, unlike naming another file in it', () => {
  expect(isEdited("run('a.ts', './b.ts')", "run('../a.ts', '../b.ts')")).toBe(false)
  expect(isEdited("run('./a.ts')", "run('../b.ts')")).toBe(true)
})
