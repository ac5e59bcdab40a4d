import { type ObjectStore, ObjectStoreError } from '@klamm/base/env'
import { expect, test } from 'vitest'
import { encode, sealed } from './codec.ts'
import { collect } from './collector.ts'
import { dataText, manifestText, type Round } from './core/names.ts'
import { History } from './history.ts'

const { signal } = new AbortController()

/** Three full manifests of term 1, each of which names only the object of its own round. */
function stored(more: readonly object[] = []) {
  const objects = new Map<string, Uint8Array>()
  for (const round of [1, 2, 3]) {
    const name = { term: 1, round, timeMs: round, isFull: true, isPoint: true }
    const object = dataText(name, 1, 0)
    const changed = [{ startOffset: 0, extents: [...more, { object, from: 0, to: 1, level: 0 }] }]
    const manifest = { basis: { term: 1, round: round - 1 }, changed }
    objects.set(`h/data/${object}`, new Uint8Array(1))
    objects.set(`h/points/${manifestText(name)}`, sealed(encode(manifest)))
  }
  const store = {
    get: async (key: string) =>
      objects.get(key) ?? Promise.reject(new ObjectStoreError('missing', key)),
    delete: async (key: string) => void objects.delete(key),
    async *list(folder: string) {
      const keys = [...objects.keys()].filter(key => key.startsWith(folder))
      yield keys.map(key => key.slice(folder.length))
    },
  } as unknown as ObjectStore
  return { objects, history: new History(store, 'h') }
}

async function roundsLeft(basis: Round, more?: readonly object[]): Promise<number[]> {
  const { objects, history } = stored(more)
  const confirm = async () => {}
  await collect({ history, term: 2, basis, oldestMs: 10, seed: 1, confirm }, signal)
  return [1, 2, 3].filter(round => objects.has(`h/data/${dataText({ term: 1, round }, 1, 0)}`))
}

test('only the data of the newest manifest is left when all have expired', async () => {
  expect(await roundsLeft({ term: 1, round: 3 })).toEqual([3])
})

test('a lost index page keeps what it may name, and later objects still expire', async () => {
  const object = dataText({ term: 1, round: 1 }, 1, 'index')
  const page = { object, position: 0, length: 1, from: 0, to: 1, level: 1 }
  expect(await roundsLeft({ term: 1, round: 3 }, [page])).toEqual([1, 3])
})

test('a deposed controller’s late manifest does not expire what its successor builds on', async () => {
  expect(await roundsLeft({ term: 1, round: 2 })).toEqual([2, 3])
})
