// Tests examples/monorepo, installed by pnpm from the tarball: in vitest, under `pnpm dev` and as
// three instances. It installs Next.js.

import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { parseEnv } from 'node:util'
import { temporaryDirectory } from '@klamm/base/fixture'
import { beforeAll, describe, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { Program } from '../../runtimes/program.ts'
import { freePorts } from '../free-ports.ts'
import { buildTimeoutMs, builtPackages, pnpmCommand } from '../package/installed.ts'
import { nodeOf, oldestNode } from '../package/workplace.ts'

const generated = /^(?:node_modules|data|pnpm-lock\.yaml|\.next|\.klamm-dev)$/
const patiently = { timeout: 180_000, interval: 250 }

let root: string
let workspace: string
let pnpm: string
let oldNode: string

describe('the monorepo example', () => {
  beforeAll(async () => {
    root = temporaryDirectory()
    workspace = join(root, 'examples', 'monorepo')
    pnpm = await pnpmCommand()
    oldNode = await nodeOf(oldestNode)
    const { klamm } = await builtPackages()
    cpSync(klamm, join(root, 'dist', basename(klamm)))
    const filter = (path: string) => !generated.test(basename(path))
    cpSync(join(repositoryRoot, 'examples', 'monorepo'), workspace, { recursive: true, filter })
    await new Program(workspace, [
      pnpm,
      'install',
      '--prefer-offline',
      '--no-frozen-lockfile',
    ]).finish()
  }, buildTimeoutMs)

  test('compiles, and passes its own tests without a development folder', async () => {
    await start([pnpm, 'check']).finish()
    expect(await start([pnpm, 'test']).finish()).toMatch(/Tests +4 passed/)
    expect(developmentFolders()).toEqual([])
  })

  test('runs as three instances, and completes every order after one is killed', inProduction)
  test('runs an edited handler under pnpm dev, also for a job from before', inDevelopment)
})

async function inProduction(): Promise<void> {
  const port = await freePorts(5)
  const peers = [2, 3, 4].map(n => `127.0.0.1:${port + n}`)
  const cluster = {
    ...parseEnv(readFileSync(join(workspace, 'cluster.env'), 'utf8')),
    KLAMM_BROKER_JOIN: peers.join(),
  }
  const app = (name: string, env: object): Program =>
    start([oldNode, '--import', 'tsx', `apps/${name}/main.ts`], { ...cluster, ...env })
  await start([pnpm, '--filter', 'web', 'build'], cluster).finish()
  const startWorker = (n: number): Program =>
    app('worker', {
      KLAMM_BROKER_DATA_DIRECTORY: join(workspace, 'data', `${n}`),
      KLAMM_BROKER_PEERS_LISTEN: peers[n],
    })
  const workers = [0, 1, 2].map(startWorker)
  await Promise.all(workers.map(worker => worker.printed(/the worker is running/)))
  const api = app('api', { API_PORT: `${port}` })
  const web = start([pnpm, '--filter', 'web', 'start'], { ...cluster, PORT: `${port + 1}` })
  await Promise.all([api.printed(/the API is listening/), web.printed(/Ready in/)])
  expect(await signUp(port + 1)).toMatch(/^Welcome, ada@example.com! Customer since \d{4}/)

  const ids = ['1', '2', '3', '4', '5', '6']
  await Promise.all(ids.map(id => placeOrder(port, id)))
  await workers[0]![Symbol.asyncDispose]()
  await Promise.all(ids.map(id => pay(port, id)))
  // A job that was handed to the dead worker waits until the cluster can lose an instance again.
  startWorker(0)
  expect(await Promise.all(ids.map(id => receiptOf(port, id)))).toEqual(
    ids.map(id => `Received 500 cents with payment p-${id}.`),
  )
  api.kill('SIGTERM')
  await api.finish()
  expect(developmentFolders()).toEqual([])
}

async function inDevelopment(): Promise<void> {
  const port = await freePorts(2)
  const dev = start([pnpm, 'dev'], {
    PATH: [dirname(oldNode), dirname(pnpm), process.env.PATH].join(delimiter),
    API_PORT: `${port}`,
    PORT: `${port + 1}`,
  })
  for (const line of [/the API is listening/, /the worker is running/, /Ready in/])
    await dev.printed(line)
  expect(await signUp(port + 1)).toMatch(/^Welcome, ada/)
  await placeOrder(port, 'early')
  await request(port, '/reviews', { product: 'kettle', email: 'ada@example.com', stars: 5 })
  await dev.printed(/analytics.*kettle got 5 stars/)
  await dev.printed(/worker.*Thank you for reviewing the kettle/)

  const file = join(workspace, 'apps/worker/handlers.ts')
  const code = readFileSync(file, 'utf8')
  writeFileSync(file, code.replace('Welcome,', 'Hello,').replace('Received', 'Thanks for'))
  await dev.printed(/the worker is running.*the worker is running/s)
  expect(await signUp(port + 1)).toMatch(/^Hello, ada/)
  await pay(port, 'early')
  expect(await receiptOf(port, 'early')).toBe('Thanks for 500 cents with payment p-early.')
  expect(developmentFolders()).toEqual(['.klamm-dev'])
}

/** Starts a program in the workspace, without the variables that vitest has set. */
function start(command: readonly string[], env: object = {}): Program {
  const ours = Object.keys(process.env).filter(name => /^(?:VITEST|NODE_(?:ENV|PATH)$)/.test(name))
  const unset = Object.fromEntries(ours.map(name => [name, undefined]))
  const program = new Program(workspace, command, { ...unset, NODE_ENV: 'development', ...env })
  onTestFinished(() => program[Symbol.asyncDispose]())
  onTestFailed(() => console.log(`${command.join(' ')}:\n${program.output.slice(-6_000)}`))
  return program
}

function developmentFolders(): string[] {
  return globSync(['.klamm-dev', '{apps,packages}/*/.klamm-dev'], { cwd: workspace })
}

async function signUp(port: number): Promise<string> {
  const body = new URLSearchParams({ to: 'ada@example.com' })
  return await (await fetch(`http://127.0.0.1:${port}/signups`, { method: 'POST', body })).text()
}

async function request(port: number, path: string, json?: object): Promise<{ result?: string }> {
  const headers = { 'content-type': 'application/json' }
  const post = json && { method: 'POST', headers, body: JSON.stringify(json) }
  const response = await fetch(`http://127.0.0.1:${port}${path}`, post)
  const text = await response.text()
  expect(response.ok, text).toBe(true)
  return JSON.parse(text)
}

/** Resolves once the order waits for its payment. */
async function placeOrder(port: number, id: string): Promise<void> {
  await request(port, '/orders', { id, email: 'ada@example.com', cents: 500 })
  await expect.poll(() => request(port, `/orders/${id}`), patiently).toEqual({ state: 'suspended' })
}

async function pay(port: number, id: string): Promise<void> {
  await request(port, `/orders/${id}/payment`, { reference: `p-${id}` })
}

async function receiptOf(port: number, id: string): Promise<string | undefined> {
  const order = () => request(port, `/orders/${id}`)
  await expect.poll(order, patiently).toMatchObject({ state: 'completed' })
  return (await order()).result
}
