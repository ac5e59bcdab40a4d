// When the default broker starts and stops, and how threads and tests reach it.

import { existsSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { freePorts } from '../free-ports.ts'
import { bundledApplication } from '../package/bundled.ts'
import { tool } from '../package/installed.ts'
import { nodeOf, oldestNode } from '../package/workplace.ts'

const node = await nodeOf(oldestNode)
const head = `import { createServer } from 'node:http'
  import { once } from 'node:events'
  import { setTimeout as sleep } from 'node:timers/promises'
  import { defineQueue, defaultBroker, defaultClient } from 'klamm/queue'
  const mail = defineQueue('mail', { attempts: 1, jobs: { send: {} } })
  const listen = () => createServer().listen(0, '127.0.0.1')\n`

function project(): string {
  const cwd = temporaryDirectory()
  writeFileSync(join(cwd, '.git'), '')
  symlinkSync(join(bundledApplication, 'node_modules'), join(cwd, 'node_modules'))
  return cwd
}

function run(cwd: string, program: string, variables: object = {}) {
  const env = { PATH: process.env.PATH, NODE_ENV: 'development', ...variables }
  const running = execute(node, ['--input-type=module', '-e', head + program], { cwd, env })
  running.catch(() => {})
  let output = ''
  for (const stream of [running.child.stdout, running.child.stderr]) {
    stream?.on('data', text => {
      output += text
    })
  }
  const prints = (text: string) =>
    eventually(
      async () => output.includes(text) || undefined,
      () => `${text} in ${output}`,
      40_000,
    )
  return Object.assign(running, { prints })
}

async function production(): Promise<object> {
  const address = `127.0.0.1:${await freePorts(1)}`
  return {
    KLAMM_BROKER_JOIN: address,
    KLAMM_BROKER_EXPECT: '1',
    KLAMM_BROKER_DATA_DIRECTORY: 'data',
  }
}

test('a server that has not started its broker does not join, and logs an error', async () => {
  const start = async (program: string, variables = {}) => {
    const cwd = project()
    const env = { ...(await production()), KLAMM_BROKER_LOG_LEVEL: 'error', ...variables }
    const { stderr } = await run(cwd, `listen().unref(); ${program}; await sleep(11_000)`, env)
    return [existsSync(join(cwd, 'data')), stderr]
  }
  const [server, ...others] = await Promise.all([
    start(''),
    start('await defaultBroker()'),
    start('', { NEXT_PHASE: 'phase-production-build' }),
    start('', { DYNO: 'run.1' }),
  ])
  expect(server).toEqual([false, expect.stringMatching(/"level":"error".*LOSE ALL JOBS/)])
  expect(others).toEqual([
    [true, ''],
    [false, ''],
    [false, ''],
  ])
})

test('code can forbid the development directory', async () => {
  const cwd = project()
  const program = `defaultBroker({ allowDevelopmentDirectory: false }).catch(() => {})
    await mail.add('send')`
  await expect(run(cwd, program, { TURBO_HASH: 'a' })).rejects.toThrow(/is false.*passThroughEnv/)
  expect(existsSync(join(cwd, '.klamm-dev'))).toBe(false)
})

test.each([
  ['no listener', '', 143],
  ['a listener', `process.once('SIGTERM', () => { process.exitCode = 3 })`, 3],
])('with %s, a job with a child process of execa outlasts SIGTERM', async (_name, setUp, code) => {
  const program = `import { execa } from '${await tool('execa', '10.2.1')}/index.js'
    ${setUp}
    await mail.add('send')
    await mail.worker({ async send() {
      await execa('sh', ['-c', 'sleep 0.1; kill $PPID; sleep 0.5'])
      console.log('done')
    } })`
  await expect(run(project(), program)).rejects.toMatchObject({ code, stdout: 'done\n' })
})

test.each([
  ['on demand', 'defaultBroker()'],
  ['of startBroker', `(await import('klamm')).startBroker({ dataDirectory: 'data' })`],
  ['of a test', `(await import('klamm/testing')).startTestCluster()`],
])('a thread and the default clients use the cluster %s', async (name, start) => {
  const cwd = project()
  writeFileSync(
    join(cwd, 'job.mjs'),
    `${head}export default async () => void await mail.add('send')`,
  )
  const program = `const cluster = await ${start}
    const queue = await (await defaultClient()).queue('threads', { attempts: 1 })
    queue.worker(process.cwd() + '/job.mjs')
    await (await queue.add('job', 1)).waitUntilFinished()
    const broker = await defaultBroker()
    const { waiting } = await (await broker.client().queue('mail')).getJobCounts()
    console.log(waiting, (await broker.health()).isReady)
    await cluster.close()`
  expect((await run(cwd, program)).stdout).toBe('1 true\n')
  expect(existsSync(join(cwd, '.klamm-dev'))).toBe(name === 'on demand')
})

test('processes report a suspended owner and a deleted development directory', async () => {
  const cwd = project()
  const worker = run(cwd, `await mail.worker({ send() {} }); console.log('working')`)
  await worker.prints('working')
  worker.child.kill('SIGSTOP')
  const program = `await mail.add('send')
    console.log('added')
    await once(process.stdin, 'data')
    await mail.add('send')
    console.log((await mail.getJobCounts()).waiting)`
  const api = run(cwd, program)
  await api.prints(`waiting for process ${worker.child.pid}`)
  worker.child.kill('SIGCONT')
  await api.prints('added')
  rmSync(join(cwd, '.klamm-dev'), { recursive: true, maxRetries: 5 })
  await expect(worker).rejects.toThrow(/exiting, because .* was deleted/)
  await api.prints('was deleted')
  api.child.stdin?.end('go')
  expect((await api).stdout).toBe('added\n1\n')
})

test('without peers, queue() rejects if requestTimeoutMs is set', async () => {
  const program = `await (await defaultBroker()).client({ requestTimeoutMs: 200 }).queue('mail')`
  const env = { ...(await production()), KLAMM_BROKER_EXPECT: '' }
  await expect(run(project(), program, env)).rejects.toThrow(/Error: .*not ready yet/)
})

test('a signal before closeOnSignal lets the running job finish', async () => {
  const program = `await mail.add('send')
    await mail.worker({ async send() {
      process.emit('SIGTERM', 'SIGTERM')
      await sleep(50)
      ;(await defaultBroker()).closeOnSignal()
      console.log('done')
    } })`
  await expect(run(project(), program)).rejects.toMatchObject({ code: 143, stdout: 'done\n' })
})

test('a signal while worker() waits for peers is no error', async () => {
  const env = { ...(await production()), KLAMM_BROKER_EXPECT: '' }
  const waiting = run(project(), 'await mail.worker({ send() {} })', env)
  await waiting.prints('not ready')
  waiting.child.kill('SIGTERM')
  const stderr = expect.not.stringContaining('ERR_CLOSED')
  await expect(waiting).rejects.toMatchObject({ code: 143, stderr })
})

test('a signal warns of a thread that blocks the exit', async () => {
  const cwd = project()
  const job = `import { execSync } from 'node:child_process'
    const command = 'kill $PPID; while [ -e job.mjs ]; do sleep 0.1; done'
    export default mail.threadHandler({ send: () => void execSync(command) })`
  writeFileSync(join(cwd, 'job.mjs'), head + job)
  const program = `;(await defaultBroker()).closeOnSignal({ timeoutMs: 6_000 })
    await mail.add('send')
    await mail.worker(process.cwd() + '/job.mjs')`
  const blocked = run(cwd, program)
  await blocked.prints('KLAMM_BLOCKED_THREAD').finally(() => rmSync(join(cwd, 'job.mjs')))
})
