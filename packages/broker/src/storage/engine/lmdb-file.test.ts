import { cpSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { seededRandom } from '@klamm/base'
import type { Environment } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { openLmdbEngine } from './lmdb-engine.ts'
import { corruptionReasonOf, LmdbFile } from './lmdb-file.ts'
import { LmdbPages } from './lmdb-pages.ts'

test('opens an intact file that ends before its last page', async () => {
  const directory = temporaryDirectory()
  await withEnvironment(directory, writeShortFile)
  expect(isShort(directory)).toBe(true)
  await withEnvironment(directory, async environment => {
    expect([...sizesIn(environment).keys()]).toEqual([0, 1, 2, 3])
    await environment.commit([put(9, 100_000)])
    expect(environment.get(keyOf(9))).toHaveLength(100_000)
  })
})

test('never reports an intact file as truncated', async () => {
  const directory = temporaryDirectory()
  let shortCount = 0
  await withEnvironment(directory, async environment => {
    for (const puts of randomCommits(100)) {
      await environment.commit(puts)
      if (isShort(directory)) shortCount += 1
      expect(corruptionReasonOf(fileIn(directory))).toBeUndefined()
    }
  })
  expect(shortCount).toBeGreaterThan(0)
})

test('every version that LMDB writes passes all checks, also with a long free list', async () => {
  for (const seed of seeds(1, 0)) {
    const [directory, random] = [temporaryDirectory(), seededRandom(seed)]
    const stored = new Map<number, number>()
    for (let run = 0; run < 3; run++) {
      await withEnvironment(directory, async environment => {
        for (let i = 0; i < 30; i++) {
          const deletes = random.pick([0, 0.3, 0.5, 1])
          const puts = Array.from({ length: random.pick([1, 5, 50, 1_500]) }, () => {
            const id = random.below(2_000)
            const key = Buffer.from(`${id}`.padEnd(4 + (id % 60)))
            const bytes = random.pick([0, 11, 900, 2_100, 9_000])
            if (!random.chance(deletes)) {
              stored.set(id, bytes)
              return { key, value: new Uint8Array(bytes) }
            }
            stored.delete(id)
            return { key, value: null }
          })
          await environment.commit(puts)
          using file = new LmdbFile('a', join(directory, 'a'))
          file.checkHeader()
          expect(file.checkAll(), `seed ${seed}`).toBe(true)
        }
        const read = new Map<number, number>()
        environment.visit(undefined, undefined, (key, value) => {
          return read.set(Number(Buffer.from(key).toString()), value.length).size > 0
        })
        expect(read).toEqual(stored)
      })
    }
  }
})

test('a truncated file is reported as corrupt unless it lost only free pages', async () => {
  const outcomes = new Set<string>()
  // Which kind of page is the last one in use depends on the number of commits.
  for (let commitCount = 1; commitCount <= 25; commitCount++) {
    const [original, copy] = [temporaryDirectory(), temporaryDirectory()]
    const sizes = await withEnvironment(original, async environment => {
      for (const puts of randomCommits(commitCount)) await environment.commit(puts)
      return sizesIn(environment)
    })
    for (const lostBytes of [1, 5_000, 20_000]) {
      cpSync(original, copy, { recursive: true })
      truncateSync(fileIn(copy), Math.max(1, statSync(fileIn(copy)).size - lostBytes))
      // LMDB would crash this process with SIGBUS if it read a missing page.
      const outcome = await withEnvironment(copy, async environment => {
        expect(sizesIn(environment)).toEqual(sizes)
        await environment.commit([put(0, 50_000)])
        return 'intact'
      }).catch(error => error.code ?? Promise.reject(error))
      outcomes.add(outcome)
    }
  }
  expect(outcomes).toEqual(new Set(['corrupt', 'intact']))
})

test('reports an empty file that ends inside its second meta page', async () => {
  const directory = temporaryDirectory()
  await withEnvironment(directory, async () => {})
  const file = fileIn(directory)
  truncateSync(file, statSync(file).size / 2 + 160)
  expect(corruptionReasonOf(file)).toMatch(/^is truncated to \d+ bytes, but must include page 1$/)
})

test('reports a zeroed page of a short file as corrupt, not as truncated', async () => {
  const directory = temporaryDirectory()
  await withEnvironment(directory, writeShortFile)
  const file = fileIn(directory)
  using pages = new LmdbPages(file)
  const root = pages.metas[0]!.tree.page
  const at = root * pages.pageBytes
  writeFileSync(file, readFileSync(file).fill(0, at, at + pages.pageBytes))
  expect(corruptionReasonOf(file)).toBe(`has a corrupt page ${root}`)
})

async function writeShortFile(environment: Environment): Promise<void> {
  for (let i = 0; i < 4; i++) await environment.commit([put(i, 10)])
  // LMDB allocates pages for this value at the end of the file, and never writes them.
  await environment.commit([put(9, 100_000), { key: keyOf(9), value: null }])
}

function* randomCommits(count: number) {
  const random = seededRandom('lmdb-file')
  for (let i = 0; i < count; i++) {
    const puts = Array.from({ length: 1 + random.below(40) }, () => {
      const id = random.below(60)
      if (random.chance(0.4)) return { key: keyOf(id), value: null }
      return put(id, random.pick([10, 1_000, 1_000, 10_000 + 100 * i]))
    })
    if (random.chance(0.2)) puts.push(put(99, 300_000), { key: keyOf(99), value: null })
    yield puts
  }
}

function keyOf(id: number): Uint8Array {
  return Uint8Array.of(id + 1)
}

function put(id: number, bytes: number) {
  return { key: keyOf(id), value: new Uint8Array(bytes).fill(1) }
}

/** Reads every byte of every value. */
function sizesIn(environment: Environment): Map<number, number> {
  const sizes = new Map<number, number>()
  environment.visit(undefined, undefined, (key, value) => {
    sizes.set(key[0]! - 1, value.lastIndexOf(1) + 1)
    return true
  })
  return sizes
}

function isShort(directory: string): boolean {
  using pages = new LmdbPages(fileIn(directory))
  return statSync(fileIn(directory)).size < (pages.metas[0]!.lastPage + 1) * pages.pageBytes
}

async function withEnvironment<T>(
  directory: string,
  use: (environment: Environment) => Promise<T>,
): Promise<T> {
  const engine = openLmdbEngine({ directory, durability: 'memory' })
  try {
    return await use(engine.open('a'))
  } finally {
    await engine.close()
  }
}

function fileIn(directory: string): string {
  return join(directory, 'a', 'data.mdb')
}
