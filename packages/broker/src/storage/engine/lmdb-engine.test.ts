import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { StorageEngine } from '@klamm/base/env'
import { temporaryDirectory } from '@klamm/base/fixture'
import * as lmdb from 'lmdb'
import { afterEach, expect, test } from 'vitest'
import { type LmdbEngineOptions, openLmdbEngine } from './lmdb-engine.ts'

const engines: StorageEngine[] = []

afterEach(async () => {
  for (const engine of engines.splice(0)) await engine.close()
})

test('opens LMDB with the safe flags, and with none of the harmful ones', async () => {
  for (const durability of ['fsync', 'os'] as const) {
    const engine = open(temporaryDirectory(), { durability })
    engine.open('flags', { appendOnly: true })
    const flags = flagsOf('flags')
    expect(flags & flag.safeRestore).toBe(flag.safeRestore)
    expect(flags & flag.noSync).toBe(durability === 'os' ? flag.noSync : 0)
    const { overlappingSync, noMetaSync, writeMap, mapAsync, noReadAhead, noMemInit } = flag
    const harmful = overlappingSync | noMetaSync | writeMap | mapAsync | noReadAhead | noMemInit
    expect(flags & harmful).toBe(0)
    await engine.close()
  }
})

test.each([
  ['os', true, true],
  ['os', false, false],
  ['fsync', true, false],
] as const)(
  'with durability %s and appendOnly=%s, small commits are synchronous: %s',
  async (durability, appendOnly, is) => {
    const engine = open(temporaryDirectory(), { durability, clock: { monotonicMs: () => 0 } })
    const environment = engine.open('a', { appendOnly })
    const commit = (key: number, bytes: number) => {
      const done = environment.commit([{ key: Uint8Array.of(key), value: new Uint8Array(bytes) }])
      return { done, isMade: environment.get(Uint8Array.of(key)) !== undefined }
    }
    const beforeBirth = commit(1, 10)
    await beforeBirth.done
    const alone = commit(2, 10)
    await alone.done
    const [large, behind] = [commit(3, 100_000), commit(4, 10)]
    await behind.done
    const again = commit(5, 10)
    const made = [beforeBirth, alone, large, behind, again].map(({ isMade }) => isMade)
    expect(made).toEqual([false, is, false, false, is])
    await environment.close()
    expect(valuesIn(engine, 'a')).toHaveLength(5)
  },
)

test('lmdb-js holds no reference to a closed environment', async () => {
  const engine = open(temporaryDirectory())
  const before = databases().size
  const environment = engine.open('segment-1')
  expect(databases().size).toBe(before + 1)
  await environment.close()
  expect(databases().size).toBe(before)
})

test('stopping a visit() early does not prevent pages from being reused', async () => {
  const engine = open(temporaryDirectory())
  const environment = engine.open('changing')
  const usedAfterChanges = async (): Promise<number> => {
    for (let i = 0; i < 30; i++) {
      await environment.commit([{ key, value: new Uint8Array(100_000).fill(i) }])
    }
    return engine.usage().usedBytes
  }
  const before = await usedAfterChanges()
  environment.visit(undefined, undefined, () => false)
  expect(await usedAfterChanges()).toBe(before)
  // In contrast, an abandoned iterator prevents the reuse of every page that it could still reach.
  const left = databases().get('changing')?.getRange({})[Symbol.iterator]()
  left?.next()
  expect(await usedAfterChanges()).toBeGreaterThan(2 * before)
  left?.return?.()
})

test('list() and usage() omit an environment while it is still being dropped', async () => {
  const engine = open(temporaryDirectory())
  for (const name of ['going', 'staying']) {
    const environment = engine.open(name)
    await environment.commit([{ key: Uint8Array.of(1), value: new Uint8Array(10) }])
    await environment.close()
  }
  const { usedBytes } = engine.usage()
  const removed = engine.drop('going')
  expect(engine.list()).toEqual(['staying'])
  expect(engine.usage().usedBytes).toBe(usedBytes / 2)
  await removed
  expect(engine.list()).toEqual(['staying'])
})

test("with durability 'os', an environment that is not append-only flushes each commit", async () => {
  open(temporaryDirectory(), { durability: 'os' }).open('state')
  expect(flagsOf('state') & flag.noSync).toBe(0)
})

test('only one engine at a time can open a directory', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  expect(() => open(directory)).toThrow(expect.objectContaining({ code: 'inUse' }))
  await engine.close()
  open(directory)
})

test('another process can open the directory only after its owner has closed it or died', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  expect(inChild(`openLmdbEngine({ directory, durability: 'fsync' })`, directory)).toContain(
    'inUse',
  )
  await engine.close()
  inChild(
    `openLmdbEngine({ directory, durability: 'fsync' }); process.kill(process.pid, 9)`,
    directory,
  )
  expect(existsSync(join(directory, '.lock'))).toBe(true)
  open(directory)
})

test.each(['os', 'fsync'] as const)(
  'reuses the files of a dropped environment for a new, empty one (%s)',
  async durability => {
    const directory = temporaryDirectory()
    let engine = open(directory, { durability })
    await fill(engine, 'a', 1)
    const file = statSync(join(directory, 'a', 'data.mdb'))
    await engine.drop('a')
    expect(engine.list()).toEqual([])
    expect(engine.usage().usedBytes).toBe(0)
    await fill(engine, 'b', 2, 3)
    // The file's previous contents do not count as used space.
    expect(engine.usage().usedBytes).toBeLessThan(0.8 * file.size)
    expect(statSync(join(directory, 'b', 'data.mdb'))).toMatchObject({
      ino: file.ino,
      size: file.size,
    })
    await engine.close()
    engine = open(directory, { durability })
    expect(engine.list()).toEqual(['b'])
    expect(valuesIn(engine, 'b')).toEqual([2, 2, 2])
  },
)

test('keeps a file for reuse only if its environment was append-only', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  const environment = engine.open('changing')
  await environment.commit([{ key, value: key }])
  await environment.close()
  await engine.drop('changing')
  expect(await readdir(directory)).toEqual(['.klamm.lock', '.lock'])
})

test('removes an environment on a reused file if its creation never became durable', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  for (const name of ['a', 'b']) await fill(engine, name, 1)
  await engine.close()
  // A power cut may restore the file's previous contents, which would look valid.
  await rename(join(directory, 'b', 'born'), join(directory, 'b', 'spare'))
  expect(open(directory).list()).toEqual(['a'])
  expect(existsSync(join(directory, 'b'))).toBe(false)
})

test("somebody else's folder stays, although it has an entry named spare", async () => {
  const directory = temporaryDirectory()
  await mkdir(join(directory, 'garage', 'spare'), { recursive: true })
  expect(open(directory).list()).toEqual([])
  expect(existsSync(join(directory, 'garage', 'spare'))).toBe(true)
})

test('a spare file survives a restart, unless a crash has left it incomplete', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  for (const name of ['a', 'b']) await fill(engine, name, 1)
  for (const name of ['a', 'b']) await engine.drop(name)
  await engine.close()
  expect(spares(directory)).toHaveLength(2)
  await rm(join(directory, spares(directory)[0] ?? '', 'data.mdb'))
  const again = open(directory)
  expect(spares(directory)).toHaveLength(1)
  // Spare files are reused only after the engine has created one new file and seen its empty
  // contents.
  await fill(again, 'd', 2)
  await fill(again, 'e', 3)
  expect(spares(directory)).toEqual([])
  expect(valuesIn(again, 'e')).toEqual([3, 3, 3, 3, 3])
})

test('keepSpareFiles(false) removes the spare files, and no new ones are kept', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  for (const name of ['a', 'b']) await fill(engine, name, 1)
  await engine.drop('a')
  expect(spares(directory)).toHaveLength(1)
  engine.keepSpareFiles?.(false)
  await engine.drop('b')
  expect(spares(directory)).toEqual([])
})

test('only a segment in a new file is known to have no foreign bytes', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  const name = (id: number): string => `segment-000000000${id}`
  for (const id of [0, 1, 2]) await fill(engine, name(id), 1)
  await engine.drop(name(0))
  await fill(engine, name(3), 1)
  engine.markForeignBytes?.(name(2))
  await engine.close()
  const again = open(directory)
  expect([1, 2, 3].map(id => again.mayHaveForeignBytes?.(name(id)))).toEqual([false, true, true])
})

test('removeKeptFiles removes spare and damaged files', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  for (const name of ['a', 'b']) await fill(engine, name, 1)
  await Promise.all([engine.drop('a'), engine.drop('b', 'damaged')])
  const kept = () => [spares(directory).length, existsSync(join(directory, '.damaged'))]
  expect(kept()).toEqual([1, true])
  await engine.removeKeptFiles?.()
  expect(kept()).toEqual([0, false])
})

test('at startup, removes the remains of an environment whose drop was cut short by a crash', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  await engine.open('a').commit([{ key, value: key }])
  await engine.close()
  await rename(join(directory, 'a'), join(directory, '.dropped-a-1'))
  expect(open(directory).list()).toEqual([])
  expect(existsSync(join(directory, '.dropped-a-1'))).toBe(false)
})

test.each([
  ['lacks its first pages', () => new Uint8Array(20_000)],
  ['ends within its second page', (whole: Buffer) => whole.subarray(0, 7_680)],
])('a file that %s is removed if its creation never became durable', async (_what, left) => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  for (const name of ['old', 'new']) await engine.open(name).commit([{ key, value: key }])
  await engine.close()
  for (const name of ['old', 'new']) {
    const file = join(directory, name, 'data.mdb')
    await writeFile(file, left(await readFile(file)))
  }
  await rm(join(directory, 'new', 'born'))
  const after = open(directory)
  expect(after.list()).toEqual(['old'])
  const opening = () => after.open('old', { appendOnly: true })
  expect(opening).toThrow(expect.objectContaining({ code: 'corrupt' }))
  after.open('new')
})

test('reports a file as corrupt if opening it would crash LMDB with a signal', async () => {
  const directory = temporaryDirectory()
  const engine = open(directory)
  const environment = engine.open('a')
  for (let i = 0; i < 20; i++) {
    await environment.commit([{ key: Uint8Array.of(i), value: new Uint8Array(10_000) }])
  }
  await engine.close()
  const file = join(directory, 'a', 'data.mdb')
  const good = await readFile(file)
  const damages: readonly ((bytes: Buffer) => Buffer)[] = [
    bytes => bytes.fill(7),
    bytes => bytes.fill(0),
    bytes => bytes.subarray(0, 100),
    bytes => bytes.fill(0, 24, 28),
    bytes => bytes.fill(0, 4096 + 24, 4096 + 32),
    bytes => bytes.fill(0xff, 48, 52),
    bytes => bytes.subarray(0, bytes.length / 2),
    bytes => bytes.subarray(0, bytes.length - 4096),
  ]
  for (const damage of damages) {
    await writeFile(file, damage(Buffer.from(good)))
    const again = open(directory)
    const opening = () => again.open('a', { appendOnly: true })
    expect(opening, damage.toString()).toThrow(expect.objectContaining({ code: 'corrupt' }))
    await again.close()
  }
  await writeFile(file, good)
  expect(open(directory).open('a', { appendOnly: true }).get(Uint8Array.of(19))).toHaveLength(
    10_000,
  )
})

const key = new TextEncoder().encode('key')

/** Appends `count` values, each filled with `byte`. */
async function fill(engine: StorageEngine, name: string, byte: number, count = 5): Promise<void> {
  const environment = engine.open(name, { appendOnly: true })
  for (let i = 0; i < count; i++) {
    await environment.commit([{ key: Uint8Array.of(i), value: new Uint8Array(10_000).fill(byte) }])
  }
  await environment.close()
}

/** Returns the byte that each value is filled with, or undefined for a value with mixed bytes. */
function valuesIn(engine: StorageEngine, name: string): readonly (number | undefined)[] {
  const found: (number | undefined)[] = []
  engine.open(name, { appendOnly: true }).visit(undefined, undefined, (_key, value) => {
    found.push(value.every(byte => byte === value[0]) ? value[0] : undefined)
    return true
  })
  return found
}

function spares(directory: string): readonly string[] {
  return readdirSync(directory).filter(name => name.startsWith('.spare-'))
}

/** Flags of lmdb-js and of mdb.c. */
const flag = {
  safeRestore: 0x800,
  overlappingSync: 0x1000,
  noSync: 0x10000,
  noMetaSync: 0x40000,
  writeMap: 0x80000,
  mapAsync: 0x100000,
  noReadAhead: 0x800000,
  noMemInit: 0x1000000,
}

interface OpenDatabase extends lmdb.RootDatabase {
  readonly env: { readonly address: number }
}

function databases(): Map<string, OpenDatabase> {
  return Reflect.get(lmdb, 'allDbs')
}

test.each(['fsync', 'os'] as const)(
  'with durability %s, closes idle segment files beyond maxOpenFiles',
  async durability => {
    const directory = temporaryDirectory()
    const engine = open(directory, { durability, maxOpenFiles: 2 })
    const key = Uint8Array.of(1)
    const names = ['few-0', 'few-1', 'few-2', 'few-3']
    const openNames = () => names.filter(name => databases().has(name))
    const environments = names.map(name => engine.open(name, { appendOnly: true }))
    await Promise.all(
      environments.map((each, i) => each.commit([{ key, value: Uint8Array.of(i) }])),
    )
    // A file with work in flight, or with unflushed commits, stays open.
    expect(openNames()).toEqual(names)
    await Promise.all(environments.map(each => each.sync()))
    const more = engine.open('few-more', { appendOnly: true })
    const read = () => environments.map(each => each.get(key)?.[0])
    // These files are opened again before lmdb-js has finished closing them.
    expect([...read(), ...read()]).toEqual([0, 1, 2, 3, 0, 1, 2, 3])
    await more.sync()
    await environments[0]?.commit([{ key: Uint8Array.of(2), value: key }])
    await environments[0]?.sync()
    expect(read()).toEqual([0, 1, 2, 3])
    // Reads do not open LMDB.
    expect(openNames()).toEqual([])
    await rm(join(directory, 'few-0'), { recursive: true })
    await writeFile(join(directory, 'few-1', 'data.mdb'), 'not LMDB')
    for (const each of environments.slice(0, 2)) {
      expect(() => each.get(key)).toThrow(expect.objectContaining({ code: 'corrupt' }))
    }
  },
)

test.each(['fsync', 'os'] as const)(
  'with durability %s, LMDB keeps only the newest segments open, and reopens an older one',
  async durability => {
    const engine = open(temporaryDirectory(), { durability })
    const key = Uint8Array.of(1)
    const names = ['rolled-0', 'rolled-1', 'rolled-2', 'rolled-3']
    const environments = []
    for (const [i, name] of names.entries()) {
      const environment = engine.open(name, { appendOnly: true })
      await environment.commit([{ key, value: Uint8Array.of(i) }])
      await environment.sync()
      environments.push(environment)
    }
    expect(names.filter(name => databases().has(name))).toEqual(['rolled-2', 'rolled-3'])
    expect(environments.map(each => each.get(key)?.[0])).toEqual([0, 1, 2, 3])
    await environments[0]?.commit([{ key: Uint8Array.of(2), value: key }])
    expect(environments[0]?.get(Uint8Array.of(2))?.[0]).toBe(1)
  },
)

function flagsOf(name: string): number {
  const address = databases().get(name)?.env.address
  return Reflect.get(lmdb, 'nativeAddon').getEnvFlags(address)
}

function open(directory: string, options: Partial<LmdbEngineOptions> = {}): StorageEngine {
  const engine = openLmdbEngine({ directory, durability: 'fsync', ...options })
  engines.push(engine)
  return engine
}

/**
 * Runs code in a child process, with `openLmdbEngine` and `directory` in scope. Returns its output.
 */
function inChild(code: string, directory: string): string {
  const module = new URL('./lmdb-engine.ts', import.meta.url).href
  const source = `import { openLmdbEngine } from '${module}'
    const directory = ${JSON.stringify(directory)}
    ${code}`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', source], {
    encoding: 'utf8',
    cwd: fileURLToPath(new URL('.', import.meta.url)),
  })
  return stdout + stderr
}
