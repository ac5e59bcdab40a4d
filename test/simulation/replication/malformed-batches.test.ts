// All stored batches are readable and in order, and the checker detects it when they are not.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { RecordWork } from '../../../packages/broker/src/records/record-work.ts'
import { method } from '../mutations/mutation.ts'
import { produceMalformed } from './malformed-batches.ts'

test.each(seeds(3))('malformed batches are rejected, the rest stored (seed %i)', async seed => {
  const { acknowledged, rejected } = await produceMalformed(seed)
  expect(acknowledged).toBeGreaterThan(50)
  expect(rejected).toBeGreaterThan(20)
})

let connections = 0

test.each([
  {
    bug: 'stores malformed records',
    violation: /REC-1.*unreadable/,
    apply: () =>
      method(RecordWork.prototype, 'runInline', original => {
        return function (task, budget) {
          const outcome = original.call(this, task, budget)
          return (outcome?.error === 'INVALID_RECORD' ? { error: 'NONE' } : outcome) as never
        }
      }),
  },
  {
    bug: 'trusts the max timestamp',
    violation: /REC-1.*false max timestamp/,
    apply: () =>
      method(RecordWork.prototype, 'runInline', original => {
        return function (task, budget) {
          const outcome = original.call(this, task, budget)
          return (outcome?.error === 'NONE' ? { error: 'NONE' } : outcome) as never
        }
      }),
  },
  {
    bug: 'lets a batch overtake one that is being validated',
    violation: /REC-2/,
    apply: () =>
      method(RecordWork.prototype, 'budget', original => {
        return function (_connectionId, extraBytes) {
          return original.call(this, connections++, extraBytes)
        }
      }),
  },
])('a broker that $bug is caught', async ({ apply, violation }) => {
  const undo = apply()
  try {
    await expect(produceMalformed(1)).rejects.toThrow(violation)
  } finally {
    undo()
  }
})
