// The identity with which a broker joins the metadata quorum, depending on the state of its data
// directory.

import { seededRandom } from '@klamm/base'
import { type StorageEngine, silentLogger } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { openMetaStore } from '../meta-store.ts'
import { CrashEngine, dropKey, flipBit } from '../testing/crash-engine.ts'
import { openRaftState } from './raft-state.ts'

const clusterId = 'MkU3OEVBNTcwNTJENDM2Qg'
const directoryId = 'AAAAAAAAAAAAAAAAAAAABQ'
const voters = [1, 2, 3].map(nodeId => ({ nodeId, directoryId }))

interface Options {
  readonly mayFormat?: boolean
  readonly voters?: typeof voters
}

/** Opens the Raft state of broker 1, and closes it again. */
async function opened(storage: StorageEngine, seed: number, options: Options = {}) {
  const random = seededRandom(seed)
  const meta = await openMetaStore(storage, {
    clusterId,
    brokerId: 1,
    random,
    ...(options.mayFormat === false ? {} : { directoryId }),
  })
  try {
    const { id, store, state } = await openRaftState({
      storage,
      meta,
      brokerId: 1,
      directoryId,
      voters: options.voters ?? voters,
      random,
      log: silentLogger,
    })
    await store.close()
    return { id, voters: state.snapshot.configuration.voters, directoryId: meta.directoryId }
  } finally {
    await meta.close(true)
  }
}

test('the originally formatted directory has the voter identity that other nodes know', async () => {
  const engine = new CrashEngine()
  for (let start = 0; start < 2; start++) {
    const { id, voters: known } = await opened(engine, start)
    expect([id, known]).toEqual([{ nodeId: 1, directoryId }, voters])
  }
})

test('a wiped directory gets a new replica identity and an empty voter set', async () => {
  const engine = new CrashEngine()
  const first = await opened(engine, 1, { mayFormat: false })
  expect(first.id).toEqual({ nodeId: 1, directoryId: first.directoryId })
  expect(first.directoryId).not.toBe(directoryId)
  expect(first.voters).toEqual([])
  expect(await opened(engine, 2, { mayFormat: false })).toEqual(first)
})

test.each([
  ['damaged', flipBit],
  ['missing', dropKey],
] as const)(
  'if the Raft state is %s, the broker gets a new replica identity, only once',
  async (_what, damage) => {
    for (let seed = 0; seed < 5; seed++) {
      const engine = new CrashEngine()
      await opened(engine, seed)
      await damage({ ...onlyRaft(engine) }, seededRandom(seed))
      const again = await opened(engine, seed + 100)
      expect(again.id.directoryId).not.toBe(directoryId)
      expect(again.directoryId).toBe(directoryId)
      expect(again.voters).toEqual([])
      // The corrupt state is left on disk.
      expect(engine.list()).toEqual(['meta', 'meta-copy', 'raft', 'raft-1'])
      expect(await opened(engine, seed + 200)).toEqual(again)
    }
  },
)

test('treats a Raft state file that cannot be opened as lost', async () => {
  const engine = new CrashEngine()
  await opened(engine, 1)
  engine.refuse('raft')
  expect((await opened(engine, 2)).id.directoryId).not.toBe(directoryId)
})

test('detects a lost Raft state even after a crash during the first start', async () => {
  const engine = new CrashEngine()
  await opened(engine, 1)
  const meta = await openMetaStore(engine, { clusterId, brokerId: 1, random: seededRandom(2) })
  await meta.set('raftFormatted', false)
  await meta.close(false)
  expect((await opened(engine, 3)).id.directoryId).toBe(directoryId)
  await engine.drop('raft')
  expect((await opened(engine, 4)).id.directoryId).not.toBe(directoryId)
})

test('gets a new identity each time the Raft state is lost', async () => {
  const engine = new CrashEngine()
  const ids = new Set<string>()
  for (const [seed, name] of ['raft', 'raft-1', 'raft-2'].entries()) {
    ids.add((await opened(engine, seed)).id.directoryId)
    engine.refuse(name)
  }
  expect(ids.size).toBe(3)
  expect(engine.list()).toEqual(['meta', 'meta-copy', 'raft-1', 'raft-2'])
})

test('a sole voter that lost its Raft state fails to start, and changes nothing on disk', async () => {
  const corrupt = { name: 'StorageError', code: 'corrupt' }
  const alone = { voters: voters.slice(0, 1) }
  const engine = new CrashEngine()
  const first = await opened(engine, 1, alone)
  engine.refuse('raft')
  for (let start = 0; start < 2; start++) {
    await expect(opened(engine, 2 + start, alone)).rejects.toMatchObject(corrupt)
  }
  expect(first.id).toEqual({ nodeId: 1, directoryId })
  expect(engine.list()).toEqual(['meta', 'meta-copy', 'raft'])
  const emptied = opened(new CrashEngine(), 5, { ...alone, mayFormat: false })
  await expect(emptied).rejects.toMatchObject(corrupt)
})

/** A view of the engine that lists only the Raft state, so that nothing else gets corrupted. */
function onlyRaft(engine: CrashEngine): StorageEngine {
  return {
    durability: engine.durability,
    list: () => ['raft'],
    open: name => engine.open(name),
    drop: name => engine.drop(name),
    freeBytes: () => engine.freeBytes(),
    usage: () => engine.usage(),
    close: () => engine.close(),
  }
}
