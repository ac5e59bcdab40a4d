import { patchBatchStart } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openReplica } from '../../partition/testing/replica.ts'
import type { Store } from '../state/store.ts'
import { PageCache } from '../table/core/page-cache.ts'
import { PageTree } from '../table/core/page-tree.ts'
import { Rows } from '../table/core/rows.ts'
import { stateBatch } from '../table/state-batches.ts'
import { utf8 } from '../table/utf8.ts'
import { CommitCleaner } from './commit-cleaner.ts'

test('cleaning stops after that many commits, and returns the work that is left', async () => {
  const { log } = (await openReplica()).partition
  const read = (): never => expect.unreachable()
  const rows = new Rows(new PageTree({ read, cache: new PageCache(1 << 20), utf8 }))
  for (let i = 0; i < 10; i++) {
    rows.set('M', `${i}`)
    const batch = stateBatch(rows.takeChanges(), 0)
    log.append(batch, patchBatchStart(batch, i, 1))
  }
  const cleaner = new CommitCleaner(log, 0)
  // Each commit has four bytes, and reading four costs as much as copying one.
  expect(cleaner.clean({ rows } as Store, 9, 100, 4)).toBe(96)
  expect(cleaner).toMatchObject({ cleanOffset: 4, isBroken: false })
  expect(cleaner.clean({ rows } as Store, 9, 100, 100)).toBe(0)
  expect(cleaner).toMatchObject({ cleanOffset: 9, isBroken: false })
})
