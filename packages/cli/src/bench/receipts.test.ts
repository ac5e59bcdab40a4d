// A record that several consumer groups read.

import { expect, test } from 'vitest'
import { Receipts } from './receipts.ts'
import { maxGroups } from './settings.ts'

test.each([2, maxGroups])('only the last of %i groups completes a record, once', groups => {
  const receipts = new Receipts(groups)
  receipts.expect(7, 1)
  const twiceEach = Array.from({ length: 2 * groups }, (_, i) => Math.floor(i / 2))
  expect(twiceEach.filter(group => receipts.receive(7, group))).toEqual([groups - 1])
})
