// The index store on LMDB.

import { statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { pack } from '../schedule/core/packed.ts'
import { openLmdbEngine } from '../storage/engine/lmdb-engine.ts'
import { IndexStore, scheduleFormat } from './index-store.ts'

test('a shutdown abandons the check of a large file, and the write that waits for it', async () => {
  const directory = temporaryDirectory()
  const rows = new Map(Array.from({ length: 1_500 }, (_, i) => [`${i}`, 'x'.repeat(1_000)]))
  for (const run of ['fill', 'abandon', 'close', 'read']) {
    const engine = openLmdbEngine({ directory, durability: 'fsync' })
    const store = new IndexStore(engine, scheduleFormat)
    const table = store.table('log')
    if (run === 'fill') await store.commit(new Map([[table, rows]]))
    else if (run !== 'read') {
      const waiting = store.commit(new Map([[table, new Map([['0', 'changed']])]]))
      const rejected = expect(waiting).rejects.toMatchObject({ code: 'closed' })
      if (run === 'abandon') store.abandonCheck()
      else await store[Symbol.asyncDispose]()
      await rejected
    }
    if (run !== 'close') expect(table.get('0')).toBe(rows.get('0'))
    await engine.close()
  }
})

test('a table survives a restart, and a truncated file is reported and replaced', async () => {
  const directory = temporaryDirectory()
  const withStore = async (use: (store: IndexStore) => unknown): Promise<void> => {
    const engine = openLmdbEngine({ directory, durability: 'fsync' })
    try {
      await use(new IndexStore(engine, scheduleFormat))
    } finally {
      await engine.close()
    }
  }
  const rows = new Map(Array.from({ length: 1_000 }, (_, i) => [`w${pack(i)}`, `\xff${i}`]))
  await withStore(store => store.commit(new Map([[store.table('log'), rows]])))
  await withStore(store => {
    const found = new Map<string, string>()
    store.table('log').visit('w', 'x', (key, value) => found.set(key, value).size > 0)
    expect(found).toEqual(rows)
    expect(store.table('other').get(`w${pack(1)}`)).toBeUndefined()
  })
  const file = join(directory, 'schedule-1', 'data.mdb')
  truncateSync(file, statSync(file).size - 8_192)
  await withStore(async store => {
    expect(() => store.table('log')).toThrow(expect.objectContaining({ code: 'corrupt' }))
    store.discard()
    const table = store.table('log')
    await store.commit(new Map([[table, new Map([['a', 'b']])]]))
    expect([table.get('a'), table.get(`w${pack(1)}`)]).toEqual(['b', undefined])
  })
})

test('a rewrite takes the changes between its steps along, and may be cut off under either name', async () => {
  const directory = temporaryDirectory()
  const model = new Map<string, string>()
  const names: string[] = []
  for (const stepCount of [2, 9, 2, 9, 0]) {
    const engine = openLmdbEngine({ directory, durability: 'memory' })
    const store = new IndexStore(engine, scheduleFormat)
    const table = store.table('log')
    const found = new Map<string, string>()
    table.visit('', '~', (key, value) => found.set(key, value).size > 0)
    expect(found).toEqual(model)
    const change = (round: number): Promise<void> => {
      const changes = new Map<string, string | null>()
      for (let i = 0; i < 90; i += round + 1) {
        changes.set(`${i}`, i % 7 === round ? null : `${names.length} ${round}`.padEnd(10_000))
      }
      for (const [key, value] of changes) value === null ? model.delete(key) : model.set(key, value)
      return store.commit(new Map([[table, changes]]))
    }
    await change(0)
    const steps = store.rewrite()
    for (let round = 1; round <= stepCount; round++)
      await Promise.all([steps.next(), change(round)])
    names.push(engine.list().join())
    await engine.close()
  }
  const both = 'schedule-1,schedule-1b'
  expect(names).toEqual([both, 'schedule-1b', both, 'schedule-1', 'schedule-1'])
})
