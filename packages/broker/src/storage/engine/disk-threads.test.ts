// An engine needs no thread of libuv's pool, and keeps working when its own threads cannot.

import { execFileSync } from 'node:child_process'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { openLmdbEngine } from './lmdb-engine.ts'

const key = Uint8Array.of(1)

/** Runs code in a child process, with `directory`, `open`, `key` and `warnings` in scope. */
function inChild(code: string): unknown {
  const directory = temporaryDirectory()
  const source = `
    import { openLmdbEngine } from '${new URL('./lmdb-engine.ts', import.meta.url)}'
    const directory = ${JSON.stringify(directory)}
    const [key, warnings] = [Uint8Array.of(1), []]
    const log = { warn: message => warnings.push(message) }
    const open = durability => openLmdbEngine({ directory, durability, log })
    ${code}`
  const limited = ['-c', 'ulimit -n 256 && exec "$@"', 'sh']
  const args = [...limited, process.execPath, '--input-type=module', '-e', source]
  const env = { ...process.env, UV_THREADPOOL_SIZE: '1' }
  const limits = { timeout: 60_000, killSignal: 'SIGKILL' } as const
  return JSON.parse(execFileSync('sh', args, { env, encoding: 'utf8', ...limits }))
}

test.each(['fsync', 'os'])(
  'reuses and removes segments while the pool is blocked (%s)',
  durability => {
    const names = inChild(`
    import { execFileSync } from 'node:child_process'
    import { readdirSync, readFile, writeFileSync } from 'node:fs'
    const fifo = directory + '/.fifo'
    execFileSync('mkfifo', [fifo])
    readFile(fifo, () => {})
    const engine = open('${durability}')
    for (const [name, bytes] of [['segment-1', 10], ['segment-2', 9 << 20]]) {
      const environment = engine.open(name, { appendOnly: true })
      await environment.commit([{ key, value: new Uint8Array(bytes) }])
      await environment.sync()
      await environment.close()
      await engine.drop(name)
    }
    engine.keepSpareFiles(false)
    await engine.close()
    console.log(JSON.stringify(readdirSync(directory)))
    writeFileSync(fifo, '')`)
    expect(names).toEqual(['.fifo', '.klamm.lock'])
  },
)

test("starts no thread with durability 'memory', and one with a durability that flushes", () => {
  const counts = inChild(`
    let count = 0
    process.on('worker', () => count++)
    const counts = []
    for (const durability of ['memory', 'fsync']) {
      const engine = open(durability)
      const environment = engine.open('a', { appendOnly: true })
      await environment.commit([{ key, value: new Uint8Array(100_000) }])
      await environment.sync()
      await environment.close()
      await engine.drop('a')
      await engine.close()
      await new Promise(setImmediate)
      counts.push(count)
    }
    console.log(JSON.stringify(counts))`) as number[]
  expect(counts[0]).toBe(0)
  expect(counts[1]).toBeGreaterThan(0)
})

test('commits on the event loop, with a warning, while no file descriptor is free', () => {
  const seen = inChild(`
    import { closeSync, openSync } from 'node:fs'
    const engine = open('fsync')
    const environment = engine.open('a')
    await environment.sync()
    const held = []
    try { for (;;) held.push(openSync('/dev/null')) } catch {}
    await environment.commit([{ key, value: Uint8Array.of(7) }])
    const values = [environment.get(key)[0]]
    held.forEach(fd => closeSync(fd))
    await environment.commit([{ key, value: Uint8Array.of(8) }])
    values.push(environment.get(key)[0])
    await engine.close()
    console.log(JSON.stringify({ values, warnings }))`)
  expect(seen).toEqual({ values: [7, 8], warnings: [expect.stringContaining('no thread can')] })
})

test('a commit goes to the file that the engine reads, also after that was moved', async () => {
  const directory = temporaryDirectory()
  const engine = openLmdbEngine({ directory: directory, durability: 'fsync' })
  const environment = engine.open('a')
  await environment.sync()
  renameSync(join(directory, 'a'), join(directory, 'b'))
  await environment.commit([{ key, value: key }])
  expect(environment.get(key)).toEqual(key)
  expect(engine.list()).toEqual(['b'])
  await engine.close()
})
