import { isUuid, seededRandom } from '@klamm/base'
import type { StorageEngine } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { MemoryEngine } from './engine/memory-engine.ts'
import {
  type MetaStore,
  type MetaStoreOptions,
  openMetaStore,
  readMetaStore,
} from './meta-store.ts'
import { CrashEngine, dropKey, flipBit } from './testing/crash-engine.ts'

const clusterId = 'MkU3OEVBNTcwNTJENDM2Qg'

test('an empty directory is formatted, with a directory id of its own', async () => {
  const meta = await open(new MemoryEngine())
  expect(meta).toMatchObject({ clusterId, brokerId: 1, isNew: true, wasCleanlyClosed: false })
  expect(isUuid(meta.directoryId)).toBe(true)
})

test('the directory id can be specified when formatting, and survives a restart', async () => {
  const engine = new MemoryEngine()
  const first = await open(engine, { directoryId: 'AAAAAAAAAAAAAAAAAAAABQ' })
  await first.close(false)
  const second = await open(engine, { random: seededRandom('other') })
  expect(second).toMatchObject({ directoryId: 'AAAAAAAAAAAAAAAAAAAABQ', isNew: false })
})

test('the directory of another cluster or broker is rejected', async () => {
  const engine = new MemoryEngine()
  await (await open(engine)).close(true)
  const foreign = { name: 'StorageError', code: 'foreign' }
  for (const options of [{ clusterId: 'AAAAAAAAAAAAAAAAAAAABQ' }, { brokerId: 2 }]) {
    await expect(open(engine, options)).rejects.toMatchObject(foreign)
  }
  expect((await open(engine)).wasCleanlyClosed).toBe(true)
})

test('reports a directory with data but no identity as corrupt instead of formatting it', async () => {
  const engine = new MemoryEngine()
  await engine.open('segment-0000000000').close()
  await expect(open(engine)).rejects.toMatchObject({ name: 'StorageError', code: 'corrupt' })
})

test('the clean shutdown marker is reported once, and cleared when the directory is opened', async () => {
  const engine = new CrashEngine()
  await (await open(engine)).close(true)
  const second = await open(engine)
  expect(second.wasCleanlyClosed).toBe(true)
  const third = await open(await engine.crash(seededRandom('crash')))
  expect(third.wasCleanlyClosed).toBe(false)
  await second.close(false)
  expect((await open(engine)).wasCleanlyClosed).toBe(false)
})

test('a directory has the format of older releases until it may hold a journal', async () => {
  const engine = new MemoryEngine()
  await (await open(engine)).close(true)
  expect((await readMetaStore(engine)).formatVersion).toBe(2)
  const raised = await open(engine)
  await raised.raiseFormatForJournal()
  await raised.close(true)
  await (await open(engine)).close(true)
  expect((await readMetaStore(engine)).formatVersion).toBe(3)
})

test('persists values under any key, including __proto__', async () => {
  const engine = new MemoryEngine()
  const first = await open(engine)
  expect(first.get('producerIds')).toBeUndefined()
  await first.set('producerIds', [1000, 1999])
  await first.set('__proto__', 'a name like any other')
  await first.set('producerIds', { first: 2000, last: 2 ** 50 })
  await first.close(false)
  const second = await open(engine)
  expect(second.get('producerIds')).toEqual({ first: 2000, last: 2 ** 50 })
  expect(second.get('__proto__')).toBe('a name like any other')
  expect(second.get('constructor')).toBeUndefined()
})

test('restores either copy from the other after a flipped bit or a missing key', async () => {
  const engine = new CrashEngine()
  await engine.open('raft').close()
  await expect(open(engine)).rejects.toMatchObject({ code: 'corrupt' })
  for (let seed = 0; seed < 50; seed++) {
    const image = new CrashEngine()
    const meta = await open(image)
    await meta.set('fact', 'x'.repeat(50))
    await meta.close(true)
    await image.open('raft').close()
    const { directoryId } = meta
    // Each start repairs the damage before the next one.
    for (const round of [0, 1, 2]) {
      const damage = seed < 10 ? dropKey : flipBit
      const { environment } = await damage(image, seededRandom(`${seed}/${round}`))
      const again = await open(image)
      expect([again.directoryId, again.get('fact')]).toEqual([directoryId, 'x'.repeat(50)])
      expect(again.wasCleanlyClosed).toBe(environment === 'meta-copy')
      await again.close(true)
    }
  }
})

test('without both copies, a directory gets a new id only if the caller allows that', async () => {
  const engine = new CrashEngine()
  const first = await open(engine)
  await first.close(true)
  await engine.open('raft').close()
  for (const name of ['meta', 'meta-copy']) await engine.drop(name)
  await expect(open(engine)).rejects.toMatchObject({ name: 'StorageError', code: 'corrupt' })
  const { directoryId } = first
  const factsAfterLoss = new Map([['fact', 1]])
  const again = await open(engine, { directoryId, factsAfterLoss, random: seededRandom('again') })
  expect(again.directoryId).not.toBe(directoryId)
  expect([again.get('fact'), again.wasCleanlyClosed]).toEqual([1, false])
  expect(engine.list()).toEqual(['meta', 'meta-copy', 'raft'])
})

function open(engine: StorageEngine, options: Partial<MetaStoreOptions> = {}): Promise<MetaStore> {
  return openMetaStore(engine, { clusterId, brokerId: 1, random: seededRandom('meta'), ...options })
}
