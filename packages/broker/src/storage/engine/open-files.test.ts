import { expect, test } from 'vitest'
import { OpenFiles } from './open-files.ts'

const mebibyte = 2 ** 20

test.each([
  [192, 64],
  [2_048, 128],
  [65_536, 256],
])('with a budget of %i MiB, a file is closed after %i MiB of reads', (budgetMiB, readMiB) => {
  const files = new OpenFiles(undefined, budgetMiB * mebibyte)
  let closedCount = 0
  const file = { suspend: () => ++closedCount > 0 }
  for (let i = 0; i < readMiB; i++) files.willRead(file, mebibyte)
  expect(closedCount).toBe(0)
  files.willRead(file, mebibyte)
  expect(closedCount).toBe(1)
})
