// Starting and stopping a service in real processes: probes, the shutdown's order, and exit codes.

import { existsSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { bundledApplication } from '../package/bundled.ts'
import { nodeOf, oldestNode } from '../package/workplace.ts'

const node = await nodeOf(oldestNode)
const head = `import fs from 'node:fs'
  import { createServer, get } from 'node:http'
  import { EventEmitter, once } from 'node:events'
  import { setTimeout as sleep } from 'node:timers/promises'
  import { defineQueue, defaultBroker } from 'klamm/queue'
  const mail = defineQueue('mail', { attempts: 1, jobs: { send: {} } })
  const [say, events, server] = [console.log, new EventEmitter(), createServer()]
  const listen = handle => once(server.on('request', handle).listen(0, '127.0.0.1'), 'listening')
  const request = path => new Promise(resolve => {
    const options = { host: '127.0.0.1', port: server.address().port, path }
    get(options, response => resolve(response.resume().statusCode)).on('error', () => {})
  })
  const terminate = () => process.kill(process.pid, 'SIGTERM')\n`

const onDisk = { KLAMM_BROKER_DATA_DIRECTORY: 'data' }
const backupIn = (path: string) => ({
  KLAMM_BROKER_BACKUP: `file://${path}`,
  KLAMM_BROKER_BACKUP_RESTORE_IF_EMPTY: 'true',
  KLAMM_BROKER_BACKUP_INTERVAL_MS: '3600000',
  KLAMM_BROKER_BACKUP_LEASE_MS: '3600000',
})

async function run(program: string, env: Record<string, string>) {
  const cwd = temporaryDirectory()
  writeFileSync(join(cwd, '.git'), '')
  symlinkSync(join(bundledApplication, 'node_modules'), join(cwd, 'node_modules'))
  const running = execute(node, ['--input-type=module', '-e', head + program], { cwd, env })
  const { code = 0, signal, stdout, stderr } = await running.catch(error => error)
  return { end: signal ?? code, lines: stdout.trim().split('\n'), stderr, cwd }
}

test.each(['server', `'all'`, '() => server.close()'])(
  'with server: %s, a request and a job end before the resources close',
  async given => {
    const program = `const broker = await defaultBroker()
      broker.closeOnSignal({ server: ${given}, timeoutMs: 120_000, async resources() {
        await mail.worker({ send: () => say('a job without its database') }, { name: 'late' })
        say('resources', (await mail.getJobCounts()).waiting)
      } })
      await listen(async (_, response) => {
        terminate()
        while (server.listening) await sleep(10)
        say((await broker.probes.fetch({ url: '/startupz' })).status)
        await sleep(350)
        terminate()
        events.emit('finish')
        await once(worker, 'completed')
        await mail.add('send')
        say('request')
        response.end()
      })
      const worker = new EventEmitter()
      ;(await mail.worker({ async send() {
        request('/')
        await once(events, 'finish')
      } })).on('completed', () => worker.emit('completed'))
      await mail.add('send')`
    const { end, lines, stderr } = await run(program, onDisk)
    expect({ end, lines }, stderr).toEqual({ end: 0, lines: ['503', 'request', 'resources 1'] })
  },
)

test('probes are answered without a cluster, and a signal then exits with 0', async () => {
  const program = `const broker = await defaultBroker()
    await listen((req, res) => broker.probes(req, res, () => res.writeHead(418).end()))
    broker.closeOnSignal({ server })
    const paths = ['/livez?a', '/readyz', '/startupz/', '/users/livez']
    Promise.all(paths.map(request)).then(all => say(all.join())).then(terminate)
    await mail.worker({ send() {} })`
  const env = { ...onDisk, KLAMM_BROKER_JOIN: `127.0.0.1:${await freePorts(1)}` }
  expect(await run(program, env)).toMatchObject({ end: 0, lines: ['200,503,503,418'] })
})

test.each([
  ['with closeOnSignal', '(await defaultBroker()).closeOnSignal()', 0],
  ['without closeOnSignal', '', 143],
  ['with startBroker alone', `await (await import('klamm')).startBroker()`, 143],
  ['inline', `(await (await import('klamm')).startBroker({ mode: 'inline' })).closeOnSignal()`, 0],
])('%s, a framework that sends the signal again cuts no job short', async (_, start, end) => {
  const env = { ...onDisk, ...backupIn(temporaryDirectory()) }
  const program = `;${start}
    process.on('SIGTERM', async function hook() {
      await sleep(400)
      process.off('SIGTERM', hook)
      terminate()
      await sleep(200)
      events.emit('repeated')
    })
    await mail.add('send', undefined, { jobId: 'last' })
    await mail.worker({ async send() {
      terminate()
      await once(events, 'repeated')
    } })`
  expect(await run(program, env)).toMatchObject({ end })
  expect((await run(`say((await mail.getJob('last')).state)`, env)).lines).toEqual(['completed'])
})

test('with handleSignals: false, startBroker leaves signals to the application', async () => {
  const program = `const { startBroker } = await import('klamm')
    const broker = await startBroker({ handleSignals: false })
    say(process.listenerCount('SIGTERM') + process.listenerCount('SIGINT'))
    await broker.close()`
  expect(await run(program, onDisk)).toMatchObject({ end: 0, lines: ['0'] })
})

test('any value of defaults is accepted', async () => {
  const program = `const { Kafka } = await import('klamm')
    await defaultBroker({ defaults: '0.9' })
    new Kafka({ brokers: '127.0.0.1:1', defaults: '0.9', logger: console })
    say((await defineQueue('a', { defaults: '0.9', jobs: { b: {} } }).add('b')).name)`
  const env = { ...onDisk, KLAMM_BROKER_DEFAULTS: '0.9' }
  const { end, lines, stderr } = await run(program, env)
  expect({ end, lines }, stderr).toEqual({ end: 0, lines: ['b'] })
  expect(stderr).not.toMatch(/DEFAULTS|defaults is/)
})

test('an exit that leaves data behind has the code 75', async () => {
  const path = temporaryDirectory(temporaryDirectory())
  const program = `await mail.add('send')
    fs.renameSync('${path}', '${path}-away')
    fs.writeFileSync('${path}', '')
    process.exit(0)`
  expect(await run(program, { ...onDisk, ...backupIn(path) })).toMatchObject({ end: 75 })
})

test('late options apply: a worker whose directory is gone exits, and logs why', async () => {
  const program = `await mail.worker({ send() {} })
    const error = (...args) => say(JSON.stringify(args))
    const logger = { debug() {}, info() {}, warn() {}, error }
    const broker = await defaultBroker({ logger })
    fs.renameSync('data', 'gone')
    await broker.health()`
  const { end, lines } = await run(program, onDisk)
  expect(lines.join()).toContain('was deleted or unmounted')
  expect(end).toBe(1)
})

test.each([
  [{ NODE_ENV: 'test' }, 'a test must not use'],
  [{ KLAMM_BROKER_DATA_DIRECTORY: '' }, 'KLAMM_BROKER_DATA_DIRECTORY is empty'],
])('a definition refuses %o', async (env, message) => {
  const program = `await defineQueue('a', { jobs: { b: {} } }).add('b')`
  const { stderr, cwd } = await run(program, env)
  expect(stderr).toContain(message)
  expect(existsSync(join(cwd, '.klamm-dev'))).toBe(false)
})

test('a worker that starts after the signal does not crash the shutdown', async () => {
  const program = `const broker = await defaultBroker()
    setInterval(() => {}, 1_000)
    broker.closeOnSignal({ resources: () => events.emit('closed') })
    terminate()
    await once(events, 'closed')
    const work = () => mail.worker({ send() {} })
    await Promise.all([work(), sleep(1).then(work)])`
  const { end, stderr } = await run(program, onDisk)
  expect(end, stderr).toBe(0)
})

test('an instance is ready only once its application has started, and not after a failure', async () => {
  const program = `const broker = await defaultBroker()
    const probe = async url => (await broker.probes.fetch({ url })).status
    const report = async () => say(await probe('/livez'), await probe('/readyz'),
      await probe('/startupz'), ...(await broker.health()).reasons)
    while ((await probe('/startupz')) !== 200) await sleep(20)
    say(await broker.readyAfter(() => broker.ready().then(report).then(() => 'result')))
    await report()
    await broker.readyAfter(Promise.reject(new Error('no database'))).catch(it => say(it.message))
    await broker.readyAfter(() => {})
    await report()
    say((await broker.metrics()).includes('code="application_not_started"'))
    await broker.readyAfter().catch(it => say(it.name))`
  const { lines, stderr } = await run(program, onDisk)
  expect(lines, stderr).toEqual([
    '200 503 503 the application is still starting',
    'result',
    '200 200 200',
    'no database',
    '200 503 503 the application has failed to start: no database',
    'true',
    'ConfigError',
  ])
})

test('a WebSocket gets the last message of a job, and does not delay the exit', async () => {
  const program = `const broker = await defaultBroker()
    broker.closeOnSignal({ server, timeoutMs: 3_600_000, resources: () => closed })
    await listen(() => {})
    const client = (await import('node:net')).connect(server.address().port, '127.0.0.1')
    const closed = once(client.on('data', data => say(String(data))), 'close')
    client.write('GET / HTTP/1.1\\r\\nHost: a\\r\\nConnection: upgrade\\r\\nUpgrade: ws\\r\\n\\r\\n')
    const [, socket] = await once(server, 'upgrade')
    await mail.worker({ async send() {
      terminate()
      await sleep(1_000)
      socket.write('sent')
    } })
    await mail.add('send')`
  expect(await run(program, onDisk)).toMatchObject({ end: 0, lines: ['sent'] })
})

test('a worker whose broker has stopped first names its job, and exits with 1', async () => {
  const address = `127.0.0.1:${await freePorts(1)}`
  const program = `const { startBroker } = await import('klamm')
    const [join, secret] = ['${address}', 'a1b2c3d4'.repeat(8)]
    const peers = { secret, listen: join }
    const api = await startBroker({ dataDirectory: 'data', join, expect: 1, peers })
    const broker = await startBroker({ join, peers: { secret } })
    broker.closeOnSignal({ timeoutMs: 12_000, leave: true, after: () => say('after') })
    const own = mail.using(broker.client())
    await own.add('send', undefined, { jobId: 'welcome-7' })
    await own.worker({ send: () => api.close().then(terminate).then(() => {}) })`
  const { end, lines, stderr } = await run(program, {})
  expect({ end, lines }, stderr).toEqual({ end: 1, lines: ['after'] })
  expect(stderr).toContain('"jobIds":"welcome-7"')
})

test('the job of a killed instance runs again without waiting for its lock', async () => {
  const env = {
    KLAMM_BROKER_DATA_DIRECTORY: temporaryDirectory(),
    KLAMM_BROKER_CONFIG_GROUP_SHARE_RECORD_LOCK_DURATION_MS: '3600000',
    KLAMM_BROKER_CONFIG_GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS: '3600000',
  }
  const queue = "const long = defineQueue('long', { jobs: { run: {} } })"
  const killed = `${queue}
    await long.add('run')
    await long.worker({ run: () => process.kill(process.pid, 'SIGKILL') })`
  expect(await run(killed, env)).toMatchObject({ end: 'SIGKILL' })
  const next = `${queue}
    await long.worker({ run: job => process.exit(40 + job.attemptsMade) })`
  expect(await run(next, env)).toMatchObject({ end: 41 })
})
