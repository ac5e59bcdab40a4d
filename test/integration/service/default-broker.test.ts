// Programs in a workspace that use a queue without saying where its jobs are stored.

import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { startBroker } from '@klamm/cluster'
import { checkLasting, workspaceWarning } from '@klamm/cluster/internal/service/directory-checks'
import { expect, onTestFinished, test } from 'vitest'
import { workspaceTarget } from '../../../packages/cli/src/workspace-target.ts'
import { bundledApplication } from '../package/bundled.ts'

const root = temporaryDirectory()
writeFileSync(join(root, 'pnpm-workspace.yaml'), '')
symlinkSync(join(bundledApplication, 'node_modules'), join(root, 'node_modules'))

function run(name: string, program: string, NODE_ENV = 'development') {
  const cwd = join(root, name)
  mkdirSync(cwd)
  const head = `import { defineQueue, defaultBroker } from 'klamm/queue'
    const mail = defineQueue('mail', { jobs: { send: {} } })\n`
  writeFileSync(join(cwd, 'main.mjs'), head + program)
  const options = { cwd, env: { ...process.env, NODE_ENV } }
  const running = execute(process.execPath, ['--expose-gc', 'main.mjs'], options)
  onTestFinished(() => void running.child.kill('SIGKILL'))
  return running
}

test('scripts end by themselves, and share their jobs with a worker and the command', async () => {
  const { stderr } = await run(
    'seed',
    `await mail.add('send')
    await mail.upsertJobScheduler('rare', { pattern: '0 0 29 2 *' }, { name: 'send' })`,
  )
  expect(stderr).toContain(join(root, '.klamm-dev'))
  expect(stderr).not.toMatch(/controller|epoch|partition|topic/i)
  expect(readFileSync(join(root, '.klamm-dev', '.gitignore'), 'utf8')).toBe('*\n')
  const worker = run('worker', `mail.worker({ send: () => (console.log('ran'), 'sent') })`)
  await new Promise(resolve => worker.child.stdout?.once('data', resolve))
  const asking = `console.log(await (await mail.add('send')).waitUntilFinished())`
  expect((await run('script', asking)).stdout).toBe('sent\n')

  await using cleanup = new AsyncDisposableStack()
  const other = createServer(socket => socket.destroy()).listen(0, '127.0.0.1')
  await once(other, 'listening')
  const options = { brokers: `127.0.0.1:${(other.address() as AddressInfo).port}`, timeout: 60 }
  const host = { env: {}, cwd: () => join(root, 'seed') }
  expect(await workspaceTarget(options, cleanup, host)).toEqual({})
  other.close()
  const { brokers = '', network } = await workspaceTarget(options, cleanup, host)
  const kafka = new Kafka({ brokers, env: { ...(network && { network }) } })
  worker.child.kill('SIGTERM')
  await expect(worker).rejects.toMatchObject({ code: 143, stdout: 'ran\nran\n' })
  expect(await kafka.listQueues()).toEqual(['mail'])
})

test('production says what to set', async () => {
  const adding = run('deployed', `await mail.add('send')`, 'production')
  await expect(adding).rejects.toThrow(/Set KLAMM_BROKER_DATA_DIRECTORY/)
})

test('queues that are opened per request share connections, and are freed', async () => {
  const program = `const broker = await defaultBroker()
    let sockets = 0
    ;(await import('node:diagnostics_channel')).subscribe('net.client.socket', () => sockets++)
    const seen = []
    const open = async () => seen.push(new WeakRef(await broker.client().queue('many')))
    for (let i = 0; i < 40; i++) await open()
    const start = async () => void (await broker.client().queue('many')).worker(() => 'done')
    await start()
    setInterval(gc, 200)
    const add = async () => (await broker.client().queue('many')).add('a', 1, { delay: 900 })
    const result = await add().then(job => job.waitUntilFinished())
    console.log(result, sockets < 20, seen.filter(each => each.deref()).length < 20)
    broker.closeOnSignal({ after: () => console.log('old') })
    broker.closeOnSignal({ after: () => console.log('new') })
    process.kill(process.pid)`
  expect((await run('server', program)).stdout).toBe('done true true\nnew\n')
})

test('a definition follows a test cluster through a reset and a fake date', async () => {
  const program = `import { mock } from 'node:test'
    import { runInNewContext } from 'node:vm'
    // As under jsdom.
    globalThis.Uint8Array = runInNewContext('Uint8Array')
    const cluster = await (await import('klamm/testing')).startTestCluster()
    await mail.add('send')
    await cluster.reset()
    mock.timers.enable({ now: Date.UTC(2020) })
    await mail.add('send', undefined, { runAt: Date.now() + 3_600_000 })
    mock.timers.reset()
    const { waiting, delayed } = await mail.getJobCounts()
    await cluster.close()
    console.log(waiting, delayed, await mail.add('send').catch(error => error.message))`
  expect((await run('tests', program)).stdout).toMatch(/^0 1 .*test cluster was closed/)
})

test('a data directory in one package gets a warning', () => {
  expect(workspaceWarning('./data', join(root, 'api'))).toMatch(/do not share it/)
  expect(workspaceWarning('../data', join(root, 'api'))).toBeUndefined()
})

test('a data directory that a build deletes is refused', async () => {
  const app = temporaryDirectory()
  writeFileSync(join(app, 'package.json'), '{}')
  mkdirSync(join(app, '.nuxt'))
  symlinkSync('.nuxt', join(app, 'link'))
  for (const [given, cwd, problem] of [
    ['link/data', app, 'inside .nuxt'],
    ['./data', '/app/.next/standalone', 'inside .next'],
    ['node_modules/.cache/jobs', '/app', 'inside node_modules'],
    ['data', '/usr/lib/node_modules/app', 'inside node_modules'],
    ['dist/data', '/app', 'inside dist'],
    ['data', join(app, 'build', 'server'), 'inside build'],
    ['~/jobs', '/app', '~ is not expanded'],
  ] as const)
    expect(() => checkLasting(given, cwd)).toThrow(problem)
  checkLasting('/var/lib/jobs', '/app/.next/standalone')
  checkLasting('/mnt/build/jobs', '/app')
  const dataDirectory = join(app, '.next', 'data')
  await expect(startBroker({ dataDirectory, env: {} })).rejects.toThrow('would delete all jobs')
  expect(existsSync(dataDirectory)).toBe(false)
})
