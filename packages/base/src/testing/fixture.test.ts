import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, expect, test } from 'vitest'
import { cleanUp, execute, processScope, spawn, temporaryDirectory } from './fixture.ts'

const node = process.execPath
const fixture = JSON.stringify(new URL('./fixture.ts', import.meta.url))

test('a scope ends the processes that were started in it, and no earlier one', async () => {
  const earlier = spawn('sleep', ['999'])
  const end = processScope()
  const later = spawn('sleep', ['999'])
  const executing = expect(execute('sleep', ['999'])).rejects.toMatchObject({ signal: 'SIGKILL' })
  await end()
  await executing
  expect([earlier.signalCode, later.signalCode]).toEqual([null, 'SIGKILL'])
})

test('a detached process ends together with its children', async () => {
  const shell = spawn('sh', ['-c', 'sleep 999 & echo started; wait'], { detached: true })
  await once(shell.stdout, 'data')
  // The child has the pipes too, so they close only when it has ended.
  const closed = once(shell, 'close')
  await cleanUp()
  expect(await closed).toEqual([null, 'SIGKILL'])
})

test('a program that cannot be started does not hold up the clean-up', async () => {
  const failed = once(spawn('klamm-no-such-program'), 'error')
  await cleanUp()
  expect(await failed).toMatchObject([{ code: 'ENOENT' }])
})

test('the clean-up removes temporary directories with their files', async () => {
  const directory = temporaryDirectory()
  writeFileSync(join(directory, 'file'), '')
  await cleanUp()
  expect(existsSync(directory)).toBe(false)
})

test('a program that fails leaves no process, and only its kept directory', async () => {
  const program = `import * as fixture from ${fixture}
    const parent = ${JSON.stringify(temporaryDirectory())}
    fixture.spawn('sleep', ['999'], { stdio: 'inherit' })
    const made = [fixture.temporaryDirectory(parent), fixture.keptDirectory('a', parent)]
    console.log(JSON.stringify(made))
    throw new Error('failed')`
  const output = await text(spawn(node, ['--input-type=module', '-e', program]).stdout)
  expect(JSON.parse(output).map(existsSync)).toEqual([false, true])
})

test('the end of a test ends its processes', ({ onTestFinished }) => {
  leftRunning = spawn('sleep', ['999'])
  onTestFinished(() => expect(leftRunning?.signalCode).toBeNull())
})

let leftRunning: ChildProcess | undefined
afterAll(() => expect(leftRunning?.signalCode).not.toBeNull())
