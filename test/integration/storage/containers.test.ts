// Tests directory locking between processes in different PID and network namespaces, as in
// containers that share a volume. If the user may not create namespaces, the tests run ordinary
// processes instead.

import { type ChildProcess, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { afterEach, beforeEach, expect, test } from 'vitest'

const unshare = ['--user', '--map-root-user', '--pid', '--net', '--mount-proc', '--kill-child']
const hasNamespaces = spawnSync('unshare', [...unshare, 'true']).status === 0

const source = (path: string): string =>
  JSON.stringify(import.meta.resolve(`../../../packages/${path}`))

/** For each kind of process, the source code of an expression that locks the directory. */
const openers = {
  broker: `new (await import(${source('broker/src/storage/engine/data-directory.ts')})).DataDirectory(directory, 'os')`,
  cluster: `(await import(${source('base/src/node/process-lock.ts')})).lockDirectory(directory)`,
  reader: `(await import(${source('broker/src/storage/engine/lmdb-reader.ts')})).openLmdbReader(directory)`,
}

let directory = ''
const children: ChildProcess[] = []

beforeEach(() => {
  directory = temporaryDirectory()
})

afterEach(async () => {
  await killAll()
})

/**
 * Opens the directory in a new process, and resolves with `held` or the error text. The process
 * runs until it is killed.
 */
async function open(as: keyof typeof openers): Promise<string> {
  const program = `
    const directory = ${JSON.stringify(directory)}
    try { ${openers[as]}; console.log('held') } catch (e) { console.log(e.code, e.message) }
    process.stdin.resume()`
  const node = ['--input-type=module', '-e', program]
  const child = hasNamespaces
    ? spawn('unshare', [...unshare, process.execPath, ...node])
    : spawn(process.execPath, node)
  children.push(child)
  child.stderr.pipe(process.stderr)
  const [line] = await once(child.stdout, 'data')
  return String(line).trim()
}

async function killAll(): Promise<void> {
  for (const child of children.splice(0)) {
    child.kill('SIGKILL')
    // The pipes close only after the process inside the namespaces has exited too.
    await once(child, 'close')
  }
}

function snapshot(): string[] {
  return ['.', ...readdirSync(directory)].map(name => {
    const { ino, mtimeNs } = statSync(join(directory, name), { bigint: true })
    return `${name} ${ino} ${mtimeNs}`
  })
}

const holder = hasNamespaces ? 'process 1 of another container or host' : 'process \\d+'

test.each([
  ['broker', 'broker', `is open in ${holder}$`],
  ['broker', 'reader', `is open in ${holder}: stop the broker first$`],
  ['cluster', 'cluster', 'another process uses'],
] as const)(
  'a %s holds the directory lock against a %s until the holder is killed',
  async (first, second, message) => {
    expect(await open(first)).toBe('held')
    const before = snapshot()
    expect(await open(second)).toMatch(new RegExp(`^inUse .*${message}`))
    expect(snapshot()).toEqual(before)
    await killAll()
    expect(await open(second)).toBe('held')
  },
)

test('readers share a directory, and prevent a broker from opening it', async () => {
  await open('broker')
  await killAll()
  expect(await Promise.all([open('reader'), open('reader')])).toEqual(['held', 'held'])
  expect(await open('broker')).toMatch(/^inUse /)
})

test('the lock holds even if the lock file names a process that does not exist', async () => {
  await open('broker')
  const file = join(directory, '.lock')
  // Simulate an owner in another PID namespace, whose pid does not exist in this one.
  const owner: object = JSON.parse(readFileSync(file, 'utf8'))
  writeFileSync(file, JSON.stringify({ ...owner, pid: 2 ** 30, threadId: 2 ** 30 }))
  expect(await open('broker')).toMatch(/^inUse /)
})

test('only one of several brokers that start concurrently locks the directory', async () => {
  const outcomes = await Promise.all([open('broker'), open('broker'), open('broker')])
  expect(outcomes.map(outcome => outcome.split(' ')[0]).sort()).toEqual(['held', 'inUse', 'inUse'])
})
