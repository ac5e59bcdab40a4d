import { Buffer } from 'node:buffer'
import { expect, test } from 'vitest'
import { exportedJob } from './exported-job.ts'

const job = {
  id: 'a',
  name: 'b',
  state: 'dead',
  addedAt: 1,
  timestamp: 1,
  attemptsMade: 1,
  data: 1,
}
const read = (value: unknown, followsExport = false) =>
  exportedJob(Buffer.from(JSON.stringify(value)), followsExport)

test('a line of an export that an edit has made a payload names the field', () => {
  for (const [field, value] of Object.entries({
    state: 'failed',
    id: 1,
    attemptsMade: undefined,
  })) {
    expect(read({ ...job, [field]: value })).toHaveProperty(
      'notExported',
      expect.stringContaining(`its ${field} must be`),
    )
  }
  expect(read(1, true)).toHaveProperty('notExported')
  expect(read(job)).not.toHaveProperty('notExported')
  expect(read({ attemptsMade: 1 })).toBeUndefined()
})
