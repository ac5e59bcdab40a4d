// Access ends when the right ends, also on connections that stay open.

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { runEndingLogins } from './ending-logins.ts'

test.each(seeds(2))(
  'a deletion, a new password or the expiry ends a login, and no other (seed %d)',
  async seed => {
    const { violations, cases } = await runEndingLogins(seed)
    expect(violations.map(({ message }) => message)).toEqual([])
    expect(cases.size).toBe(12)
  },
)
