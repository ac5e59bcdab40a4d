import { present } from '@klamm/base'
import { expect, test } from 'vitest'
import type { Extent, StoredLog } from './catalogue.ts'
import { uploadPlan, uploadTasks, withUploaded } from './upload-plan.ts'

function extent(from: number, to: number): Extent {
  const piece = { object: `${from}-${to}`, position: 0, length: 1, crc: 0 }
  return { ...piece, from, to, level: 0, sizeBytes: 1, maxTimestamp: 0, isFinal: true }
}

test('the upload of a log that has diverged goes on where it was cut off', () => {
  // After an unclean election, the log has epoch 1 before offset 50 and epoch 2 from there.
  const planFor = (stored: StoredLog) => {
    const cut = { id: 'log', leaderEpoch: 2, startOffset: 0, endOffset: 120 }
    const task = present(uploadTasks([cut], () => stored, -1)[0], 'the log has a task')
    const epochAtStoredEnd = task.endOffset > 50 ? 2 : 1
    const log = { ...cut, localStartOffset: 0, epochAtStoredEnd, wholeAboveBytes: 1_000 }
    return present(uploadPlan(task, log), 'the store lacks records')
  }
  const common = { startOffset: 0, lastEpoch: 1, headers: undefined }
  const stored = { ...common, endOffset: 100, extents: [extent(0, 100)] }
  const plan = planFor(stored)
  expect(plan.from).toBe(0)
  const part = { id: 'log', endOffset: 30, extents: [extent(0, 30)], isComplete: false }
  expect(planFor(withUploaded(stored, { ...common, ...plan, ...part })).from).toBe(30)
})
