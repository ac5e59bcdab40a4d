// What an application does to its own process and files, while it embeds a broker.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { mockS3 } from '../backup/aws-mocks.ts'
import { authority, signed } from '../certificates.ts'
import { bundledCommand } from '../package/bundled.ts'

function scratch() {
  const directory = temporaryDirectory()
  return directory
}

/** The output of a program that has `klamm`, with a limit of 256 open files. */
async function outputOf(program: string, preload = '', KLAMM_THREAD_PRELOADS = 'true') {
  const cwd = scratch()
  const head = `import { createRequire } from 'node:module'
    const klamm = createRequire(${JSON.stringify(bundledCommand)})('klamm')\n`
  writeFileSync(join(cwd, 'main.mjs'), head + program)
  writeFileSync(join(cwd, 'preload.cjs'), preload)
  const env = {
    ...process.env,
    KLAMM_THREAD_PRELOADS,
    NODE_OPTIONS: `--require ${join(cwd, 'preload.cjs')}`,
  }
  const args = ['-c', 'ulimit -n 256 && exec "$0" main.mjs', process.execPath]
  return (await execute('sh', args, { cwd, env, timeout: 200_000 })).stdout
}

test.each(['worker', 'process'])(
  'in mode %s, the messages of a preloaded agent are ignored',
  async mode => {
    const agent = `const { parentPort } = require('node:worker_threads')
    const messages = [null, 'text', { failed: 'no' }, { kind: 'failed' }, { kind: 'stop' }]
    const chatter = send => setInterval(() => messages.forEach(each => send(each)), 20).unref()
    if (parentPort) chatter(message => parentPort.postMessage(message))
    else if (process.send) chatter(message => process.send(message, () => {}))
    process.on('worker', worker => chatter(message => worker.postMessage(message)))`
    const program = `const backup = new URL('store', import.meta.url).href
    ;(await import('node:fs')).mkdirSync(new URL(backup))
    const cluster = await klamm.startCluster({ mode: '${mode}', zones: 1, dataDirectory: 'data', backup })
    await cluster.ready()
    const mail = await cluster.client().queue('mail')
    mail.worker(job => job.data)
    console.log(await (await mail.add('send', 'sent', { delay: 200 })).waitUntilFinished())
    await cluster.client().admin().backUpNow()
    await cluster.close()`
    expect(await outputOf(program, agent)).toBe('sent\n')
  },
)

test('a preload that fails in a thread is named as a cause', async () => {
  const program = `await klamm.startBroker({ dataDirectory: 'data' })
    .catch(e => console.log(e.message))`
  expect(await outputOf(program, `process.chdir('.')`)).toMatch(/chdir.*--require and --import/)
})

test("by default, a preload does not run in the broker's threads", async () => {
  const program = `const broker = await klamm.startBroker({ dataDirectory: 'data' })
    await broker.ready()
    await broker.close()`
  expect(await outputOf(program, `require('node:fs').writeSync(1, 'once')`, '')).toBe('once')
})

test('a broker reports its health while no file descriptor is free', async () => {
  const program = `import { closeSync, openSync } from 'node:fs'
    const broker = await klamm.startBroker({ dataDirectory: 'data', logLevel: 'error' })
    await broker.ready()
    const taken = []
    try {
      for (;;) taken.push(openSync('main.mjs'))
    } catch {}
    const { isLive, reasons } = await broker.health()
    taken.forEach(each => closeSync(each))
    const crashes = /^klamm_broker_restarts_total\\S* (\\d+)/m.exec(await broker.metrics())?.[1]
    console.log(JSON.stringify([isLive, /crash/.test(reasons), crashes]))
    await broker.close()`
  expect(JSON.parse(await outputOf(program))).toEqual([true, false, '0'])
})

test('a broker serves old records and takes new ones while no descriptor is free', async () => {
  // A small volume has small segments.
  const program = `import { closeSync, openSync, readdirSync } from 'node:fs'
    const config = { 'log.dir.max.bytes': 256 * 2 ** 20 }
    const start = () => klamm.startCluster({ zones: 1, dataDirectory: 'data', config })
    const segments = () =>
      readdirSync('data', { recursive: true }).filter(name => /segment-\\d+$/.test(name)).length
    const messages = [{ value: Buffer.alloc(500_000) }]
    let cluster = await start()
    const countsOfSegment = []
    let count = 0
    for (const producer = cluster.client().producer(); segments() < 5; count++) {
      await producer.send({ topic: 'a', messages })
      countsOfSegment[segments()] = count
    }
    await cluster.close()
    cluster = await start()
    const producer = cluster.client().producer()
    await producer.send({ topic: 'b', messages })
    const consumer = cluster.client().consumer({ groupId: 'g', topics: ['a'], fromBeginning: true })
    const taken = []
    try {
      for (;;) taken.push(openSync('main.mjs'))
    } catch {}
    let seen = 0
    for await (const _ of consumer.messages()) if (++seen === count) break
    for (let i = 0; i < countsOfSegment[4] - countsOfSegment[3]; i++) {
      await producer.send({ topic: 'b', messages })
    }
    taken.forEach(each => closeSync(each))
    const before = segments()
    await producer.send({ topic: 'b', messages })
    console.log(JSON.stringify([seen === count, cluster.failures, segments() > before]))
    await cluster.close()`
  expect(JSON.parse(await outputOf(program))).toEqual([true, [], true])
})

/** A thread that takes every descriptor for 3 s, including those that the broker closes. */
const shortage = `const { Worker } = await import('node:worker_threads')
    const { once } = await import('node:events')
    const hog = new Worker(\`const { closeSync, openSync } = require('node:fs')
      const { parentPort } = require('node:worker_threads')
      const taken = []
      const take = () => { try { for (;;) taken.push(openSync('main.mjs')) } catch {} }
      Error.stackTraceLimit = 0
      take()
      parentPort.postMessage('taken')
      for (const end = Date.now() + 3000; Date.now() < end; ) take()
      taken.forEach(each => closeSync(each))\`, { eval: true })
    await once(hog, 'message')`

test('a queue that must open files outlasts 3 s without a free descriptor', async () => {
  const program = `const config = { 'log.dir.max.bytes': 256 * 2 ** 20 }
    const start = () => klamm.startCluster({ zones: 1, dataDirectory: 'data', config })
    let cluster = await start()
    let queue = await cluster.client().queue('a')
    const count = 160
    for (let i = 0; i < count; i++) await queue.add('a', 'x'.repeat(500_000), { priority: i % 20 })
    await cluster.close()
    cluster = await start()
    setInterval(() => cluster.failures.length > 0 && process.exit(1), 100).unref()
    queue = await cluster.client().queue('a')
    let [seen, isShort] = [0, false]
    queue.worker(async () => {
      while (!isShort) await new Promise(resolve => setTimeout(resolve, 10))
      seen++
    })
    while ((await queue.getSummary()).counts.active === 0);
    ${shortage}
    isShort = true
    while (seen < count) await new Promise(resolve => setTimeout(resolve, 10))
    await cluster.close()
    console.log(cluster.failures.length)`
  expect(await outputOf(program)).toBe('0\n')
})

test('clients cannot take the descriptors that a broker needs for its segments', async () => {
  const program = `import { once } from 'node:events'
    import { connect } from 'node:net'
    const cluster = await klamm.startCluster({ zones: 1, logLevel: 'error' })
    const port = Number(String(cluster.bootstrapServers).split(':')[1])
    const sockets = []
    for (let i = 0; i < 65; i++) {
      sockets.push(connect(port, '127.0.0.1').on('error', () => {}).resume())
      await once(sockets[i], 'connect')
    }
    await once(sockets[64], 'close')
    console.log(sockets.filter(each => !each.destroyed).length)
    sockets.forEach(each => each.destroy())
    await cluster.close()`
  expect(await outputOf(program)).toBe('64\n')
})

test.each([
  ['at the next health check', true],
  ['by itself', false],
])('a broker whose files are deleted stops %s, and its process exits', async (_, checks) => {
  const program = `import { readdirSync, rmSync } from 'node:fs'
    const broker = await klamm.startBroker({ dataDirectory: 'data', mode: 'inline' })
    await broker.ready()
    await (await broker.client().queue('mail')).add('first', 0)
    for (const name of readdirSync('data').filter(each => !each.startsWith('.')))
      rmSync('data/' + name, { recursive: true, maxRetries: 5 })
    if (${checks}) console.log('ready:', (await broker.health()).isReady)
    setInterval(() => {}, 1_000)`
  expect(await outputOf(program).catch(error => error)).toMatchObject({
    code: 1,
    stdout: checks ? 'ready: false\n' : '',
    stderr: expect.stringMatching(/(was deleted|ENOENT).*exiting, because the broker cannot/s),
  })
})

test("a backup trusts a preload's default CAs, and else names the remedy", async () => {
  const ca = await authority()
  const { port } = await mockS3(undefined, await signed(ca, 'localhost'))
  const program = `process.env.AWS_EC2_METADATA_DISABLED = 'true'
    const backup = {
      url: 's3://bucket/app?region=eu-west-1&endpoint=https://localhost:${port}',
      credentials: () => ({ accessKeyId: 'made', secretAccessKey: 'up' }),
    }
    const end = text => {
      console.log(text)
      process.exit()
    }
    const note = (...args) => /PRELOADS/.test(JSON.stringify(args)) && end(JSON.stringify(args))
    const logger = { debug() {}, info() {}, warn: note, error: note }
    const broker = await klamm.startBroker({ dataDirectory: 'data', backup, logger })
    await broker.ready()
    await broker.client().admin().backUpNow().then(() => end('done'), () => end('not logged'))`
  const preload = `require('node:tls').setDefaultCACertificates([${JSON.stringify(ca.cert)}])`
  expect(await outputOf(program, preload, '')).toBe('done\n')
  await expect(outputOf(program, '', '')).rejects.toMatchObject({
    code: 75,
    stdout: expect.stringMatching(/certificate.*KLAMM_THREAD_PRELOADS=true/),
  })
})

test('a branch of a run that has ended gets no error, and no global is patched', async () => {
  const program = `import { setTimeout as sleep } from 'node:timers/promises'
    const broker = await klamm.startBroker({ dataDirectory: 'data', logLevel: 'error' })
    const queue = await broker.client().queue('orders', { backoff: false })
    const { emit } = process
    let thrown
    const failed = new Promise(resolve => { thrown = resolve })
    queue.worker(async (job, { step }) => {
      const branch = (async () => {
        try {
          await step.run('a', () => 1)
          await failed
          return await step.run('b', () => 'done')
        } catch {
          await sleep(1)
          throw new Error('wrapped')
        }
      })()
      await step.run('flaky', () => job.attemptsMade > 0 || JSON.parse('{'))
      return await branch
    }).on('failed', thrown)
    console.log(await (await queue.add('a', 1)).waitUntilFinished(), process.emit === emit)
    await broker.close()`
  expect(await outputOf(program)).toBe('done true\n')
})
