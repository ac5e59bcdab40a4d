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

test.each([
  ['a script', 'await sleep(500)', {}],
  [
    'a script that looks for a free port',
    `const s = listen(); await once(s, 'listening'); s.close(); await sleep(200)`,
    {},
  ],
  ['a build', 'listen().unref(); await sleep(200)', { NEXT_PHASE: 'phase-production-build' }],
  ['a one-off process', 'listen().unref(); await sleep(200)', { DYNO: 'run.1' }],
])('%s does not join', async (_name, program, env) => {
  const cwd = project()
  expect((await run(cwd, program, { ...(await production()), ...env })).stderr).toBe('')
  expect(existsSync(join(cwd, 'data'))).toBe(false)
})

test.each([`{ zone: 'b' }`, `{ dataDirectory: 'other' }`])(
  'a server joins without a call, and definitions use a later startBroker(%s)',
  async options => {
    const program = `const server = listen()
      await once(process.stdin, 'data')
      const broker = await (await import('klamm')).startBroker(${options})
      await mail.add('send')
      console.log(broker === await defaultBroker(), await broker.client().listQueues())
      server.close()
      await broker.close()`
    const env = await production()
    const server = run(project(), program, env)
    await server.prints('no cluster was found')
    await run(project(), `await mail.add('send')`, {
      ...env,
      KLAMM_BROKER_DATA_DIRECTORY: '',
      KLAMM_BROKER_EXPECT: '',
    })
    await server.prints('it is EMPTY')
    await server.prints('registered')
    server.child.stdin?.end('go')
    const { stdout, stderr } = await server
    expect(stdout).toBe("true [ 'mail' ]\n")
    expect(stderr.match(/it is EMPTY/g)).toHaveLength(1)
  },
)

test.each(['join', 'voters'])(
  'with %s, servers form a cluster only at the first use',
  async how => {
    const port = await freePorts(2)
    const [a, b] = [`127.0.0.1:${port}`, `127.0.0.1:${port + 1}`]
    const program = `listen()
    await once(process.stdin, 'data')
    await mail.add('send')
    console.log('job added')`
    const servers = [a, b].map((address, id) =>
      run(project(), program, {
        KLAMM_BROKER_DATA_DIRECTORY: 'data',
        KLAMM_BROKER_PEERS_LISTEN: address,
        ...(how === 'join'
          ? { KLAMM_BROKER_JOIN: `${a},${b}`, KLAMM_BROKER_EXPECT: '2' }
          : {
              KLAMM_BROKER_VOTERS: `0@${a},1@${b}`,
              KLAMM_BROKER_ID: `${id}`,
              KLAMM_BROKER_CLUSTER: 'MkU3OEVBNTcwNTJENDM2Qg',
            }),
      }),
    )
    for (const server of servers) await server.prints('no cluster was found')
    servers[1]?.child.stdin?.end('go')
    await servers[1]?.prints('job added')
  },
)

test.each([
  ['that has listened', `listen(); await once(process.stdin, 'data')`, 'data'],
  ['with another directory', `listen(); await once(process.stdin, 'data')`, 'other'],
  ['that has not listened', '', 'data'],
])('an unused owner yields to startBroker in a process %s', async (_name, before, directory) => {
  const [cwd, env] = [project(), await production()]
  const start = `const address = process.env.KLAMM_BROKER_JOIN
    const peers = { listen: address, advertise: address.replace('127.0.0.1', 'localhost') }
    await (await import('klamm')).startBroker({ peers, dataDirectory: '${directory}' })
    await mail.add('send')
    console.log('waiting:', (await mail.getJobCounts()).waiting)`
  const owner = run(cwd, `listen(); await once(process.stdin, 'data'); ${start}`, env)
  await owner.prints('no cluster was found')
  const other = run(cwd, `${before}; ${start}`, env)
  if (before !== '') await other.prints('using the broker of another process')
  other.child.stdin?.end('go')
  await other.prints('it is EMPTY')
  await other.prints('waiting: 1')
  owner.child.stdin?.end('go')
  await owner.prints('waiting: 2')
})

test('an owner that has yielded to a short script takes the broker back', async () => {
  const [cwd, env] = [project(), await production()]
  const owner = run(cwd, 'listen()', env)
  await owner.prints('no cluster was found')
  const script = `const broker = await (await import('klamm')).startBroker()
    await mail.add('send')
    await broker.close({ leave: true })`
  expect((await run(cwd, script, env)).stderr).toContain('this host takes it over')
  await owner.prints('taking over the broker')
})

test('a closing process does not replace the broker that an unused one has taken over', async () => {
  const [cwd, env] = [project(), await production()]
  const start = `const broker = await (await import('klamm')).startBroker()`
  const owner = run(cwd, start, env)
  await owner.prints('registered')
  const unused = run(cwd, 'listen()', env)
  const program = `${start}
    const queue = await broker.client().queue('slow')
    await queue.add('job', 1)
    await new Promise(started => queue.worker(() => new Promise(() => started())))
    broker.close()
    console.log('close called')`
  const closing = run(cwd, program, env)
  await unused.prints('using the broker of another process')
  await closing.prints('close called')
  closing.child.kill('SIGSTOP')
  owner.child.kill('SIGKILL')
  await unused.prints('registered').finally(() => closing.child.kill('SIGCONT'))
  await closing.prints(`"pid":${unused.child.pid},`)
  closing.child.kill('SIGKILL')
  unused.child.kill('SIGKILL')
  expect((await unused.catch(error => error)).stderr).not.toContain('restarts the broker')
})

test('an unused member leaves when another process of its host names another directory', async () => {
  const [cwd, cluster] = [project(), await production()]
  await run(project(), 'listen(); await defaultBroker()', cluster).prints('registered')
  const env = { ...cluster, KLAMM_BROKER_PEERS_LISTEN: `127.0.0.1:${await freePorts(1)}` }
  const owner = run(cwd, 'listen()', env)
  await owner.prints('registered')
  const program = `listen(); await once(process.stdin, 'data')
    const broker = await (await import('klamm')).startBroker({ dataDirectory: 'other' })
    await broker.ready()
    const { brokers } = await broker.client().admin().describeCluster({ includeFenced: true })
    console.log('members:', brokers.length)
    process.exit()`
  const other = run(cwd, program, env)
  await other.prints('using the broker of another process')
  other.child.stdin?.end('go')
  expect((await other).stdout).toBe('members: 2\n')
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
  const program = `import { execa } from '${await tool('execa', '9.6.0')}/index.js'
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
