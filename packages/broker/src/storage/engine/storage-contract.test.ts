import type { Durability, StorageEngine } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { type StorageHarness, storageContract } from '@klamm/base/testing'
import { openLmdbEngine } from './lmdb-engine.ts'
import { MemoryEngine } from './memory-engine.ts'

storageContract('the memory engine', async () => {
  const engines: StorageEngine[] = []
  return {
    async open() {
      const engine = new MemoryEngine()
      engines.push(engine)
      return engine
    },
    async dispose() {
      for (const engine of engines) await engine.close()
    },
  }
})

storageContract('LMDB with a flush per commit', () => lmdbHarness('fsync'))

storageContract('LMDB without flushes', () => lmdbHarness('os'))

storageContract('LMDB behind a journal', () => lmdbHarness('fsync', true))

async function lmdbHarness(
  durability: Exclude<Durability, 'memory'>,
  hasJournal = false,
): Promise<StorageHarness> {
  const directory = temporaryDirectory()
  const engines: StorageEngine[] = []
  return {
    async open() {
      const journalSizes = { fileBytes: 4_096, afterCommits: 1 }
      const engine = openLmdbEngine({ directory, durability, journalSizes })
      if (hasJournal) engine.allowJournal?.()
      engines.push(engine)
      return engine
    },
    async dispose() {
      for (const engine of engines) await engine.close()
    },
  }
}
