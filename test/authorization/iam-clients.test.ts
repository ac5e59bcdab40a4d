// IAM authentication in the simulator agrees with the model in every case that the model covers.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { runIamClients } from './iam-clients.ts'

test.each(seeds(2))(
  'only valid signatures authenticate, until they expire (seed %d)',
  async seed => {
    const { violations, counts } = await runIamClients(seed)
    expect(violations.map(({ message }) => message).slice(0, 3)).toEqual([])
    expect(counts.size).toBe(11)
  },
)
