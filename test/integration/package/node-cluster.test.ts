// Several processes of node:cluster share the broker of one data directory, from the tarball.

import { once } from 'node:events'
import { spawn } from '@klamm/base/fixture'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { buildTimeoutMs, installedApplication } from './installed.ts'
import { addJob, serviceEvents, stateOf } from './service-events.ts'
import { applicationDirectory } from './workplace.ts'

beforeAll(async () => void (await installedApplication()), buildTimeoutMs)

async function host(options: object) {
  const cwd = await applicationDirectory()
  const events = serviceEvents(cwd)
  const env = { PATH: process.env.PATH, EVENTS: events.file, OWN_PORT: 'true' }
  const primary = spawn(process.execPath, ['primary.mjs'], { cwd, env })
  const output = { out: '', err: '' }
  primary.stdout.on('data', chunk => (output.out += chunk))
  primary.stderr.on('data', chunk => (output.err += chunk))
  const closed = once(primary, 'close')
  onTestFinished(async () => {
    // The workers exit with their primary, and `close` waits for them because they share its pipes.
    primary.stdin.end()
    await closed
  })
  const fork = (changes: object = {}): void => {
    const OPTIONS = JSON.stringify({ dataDirectory: 'data', ...options, ...changes })
    primary.stdin.write(`${JSON.stringify({ OPTIONS })}\n`)
  }
  const exitOf = (pid: number): Promise<string> =>
    eventually(async () => output.out.match(`(?:^|\n)${pid} (\\w+)\n`)?.[1], `the exit of ${pid}`)
  return { ...events, fork, exitOf, output }
}

test('one process runs the broker, and another takes over after a kill or a signal', async () => {
  const port = await freePorts(2)
  const { all, nth, owner, fork, exitOf, output } = await host({ metrics: `127.0.0.1:${port}` })
  for (let i = 0; i < 3; i++) fork()
  await nth(3, { event: 'serving' })
  let processes = all({ event: 'serving' })
  expect(new Set(processes.map(({ clusterId }) => clusterId)).size).toBe(1)
  for (const each of processes) {
    await expect.poll(() => stateOf(each)).toMatchObject({ isLive: true, isReady: true })
    expect((await stateOf(each)).metrics).toContain('topic="jobs"')
  }

  fork({ peers: { listen: `127.0.0.1:${port + 1}` } })
  await expect.poll(() => output.err).toContain('which differs in peers.listen')

  for (const [round, signal, exit] of [
    [1, 'SIGKILL', 'SIGKILL'],
    [2, 'SIGTERM', '0'],
  ] as const) {
    const pid = await owner(round)
    process.kill(pid, signal)
    expect(await exitOf(pid)).toBe(exit)
    processes = processes.filter(each => each.pid !== pid)
    await Promise.all(processes.map(each => addJob(each, `${signal}-${each.pid}`)))
    for (const each of processes) {
      await nth(1, { event: 'done', job: `${signal}-${each.pid}` })
      await expect.poll(() => stateOf(each)).toMatchObject({ isReady: true })
    }
    expect(await (await fetch(`http://127.0.0.1:${port}/readyz`)).text()).toBe('ready\n')
    expect(all({ message: 'listening' })).toHaveLength(round + 1)
  }
  expect(all({ message: 'creating a new cluster' })).toHaveLength(1)
})

test('health follows the owner, which waits for the other processes at shutdown', async () => {
  const address = `127.0.0.1:${await freePorts(1)}`
  const secret = 'the secret of the processes in this test'
  const { all, nth, owner, fork, exitOf } = await host({
    join: address,
    expect: 1,
    peers: { secret },
  })
  fork()
  await nth(1, { event: 'serving' })
  // A reload may change a setting.
  fork({ slowRequestMs: 5_000 })
  const [pid, user] = [await owner(1), await nth(2, { event: 'serving' })]

  process.kill(pid, 'SIGSTOP')
  const state = await stateOf(user).finally(() => process.kill(pid, 'SIGCONT'))
  expect(state).toMatchObject({ isReady: false, reasons: [expect.stringContaining(`${pid}`)] })

  // Each process has five slots, so both get some of these jobs.
  for (let i = 0; i < 10; i++) await addJob(user, `${i}`, 1_500)
  await nth(1, { event: 'begun', pid: user.pid })
  process.kill(user.pid, 'SIGINT')
  await nth(1, { message: 'shutting down' })
  process.kill(pid, 'SIGINT')
  expect([await exitOf(pid), await exitOf(user.pid)]).toEqual(['0', '0'])
  expect(all({ event: 'done' })).toHaveLength(all({ event: 'begun' }).length)
  expect(all({ event: 'closed' })).toHaveLength(2)
  expect(all({ message: 'listening' })).toHaveLength(1)
})
