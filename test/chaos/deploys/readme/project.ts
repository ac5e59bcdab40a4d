// A small service without a framework: today's tarball, the variables of an instance, and an
// application that writes to the ledger.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installedApplication, tool } from '../../../integration/package/installed.ts'

export interface ProjectOptions {
  /** Only the variables and `defaultBroker()`: no readiness check, and no `closeOnSignal`. */
  readonly omitsProgram?: boolean
  readonly usesTurborepo?: boolean
}

export interface Project {
  readonly directory: string
  /** Followed by the role and the name of an instance. */
  readonly command: readonly string[]
  readonly variables: NodeJS.Dict<string>
}

const program = `import { createServer } from 'node:http'
import { defaultBroker } from 'klamm'
import { app } from './app.js' // your request handler, queues and workers

const broker = await defaultBroker() // joins the cluster
const server = createServer(async (request, response) => {
  if (request.url !== '/ready') return app(request, response)
  const { isReady, reasons } = await broker.health() // ready once it has its copy of the jobs
  response.writeHead(isReady ? 200 : 503).end(reasons.join('\\n'))
}).listen(process.env.PORT ?? 8080)
broker.closeOnSignal({ before: () => server.close() }) // exits within 25 s`

const variables = {
  NODE_ENV: 'production',
  KLAMM_BROKER_DATA_DIRECTORY: '/var/lib/orders',
  KLAMM_BROKER_JOIN: 'orders:9192',
  KLAMM_BROKER_EXPECT: '3',
  KLAMM_BROKER_PEERS_SECRET: '…',
}

const passThroughEnv = '"passThroughEnv": ["NODE_ENV", "PORT", "KLAMM_*"]'

const plainServer = `import { createServer } from 'node:http'
import { defaultBroker } from 'klamm'
import { app } from './app.js'
await defaultBroker()
createServer(app).listen(process.env.PORT)`

/** An API uses a queue only in requests. The jobs of `backlog` wait until after the deploy. */
const application = (
  ledger: string,
  childOptions: string,
): string => `import { randomUUID } from 'node:crypto'
import { defineQueue, typed } from 'klamm/queue'
import { record } from ${JSON.stringify(new URL('../ledger.ts', import.meta.url))}

const [role, name] = process.argv.slice(2)
const note = (event, job) => record(${JSON.stringify(ledger)} + '/' + name, event, job)
const jobs = { quick: { data: typed() }, child: { data: typed() } }
const queues = { orders: defineQueue('orders', { jobs }), backlog: defineQueue('backlog', { jobs }) }

const recorded = work => async job => {
  const run = { name: [name, job.name, randomUUID()].join('/'), payload: '' }
  note('started', run)
  await work()
  note('finished', run)
  note('ran', job.data)
}
async function work(queue) {
  const { execa } = await import('execa')
  const child = recorded(() => execa('sleep', ['3'], { ${childOptions} }))
  await queue.worker({ quick: recorded(() => {}), child }, { concurrency: 4 })
}
if (role === 'worker') await work(queues.orders)

export async function app(request, response) {
  const [, action, queue, kind, job] = request.url.split('/')
  if (action === 'add') await queues[queue].add(kind, { name: job, payload: job })
  if (action === 'drain') await work(queues.backlog)
  response.end()
}`

export async function createProject(
  directory: string,
  ledger: string,
  { omitsProgram, usesTurborepo }: ProjectOptions,
): Promise<Project> {
  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text)
  const link = (name: string, to: string): void =>
    symlinkSync(to, join(directory, 'node_modules', name))
  mkdirSync(join(directory, 'node_modules'), { recursive: true })
  link('klamm', join(await installedApplication(), 'node_modules', 'klamm'))
  link('execa', await tool('execa', '10.2.1'))
  write('main.js', omitsProgram ? plainServer : program)
  write('app.js', application(ledger, usesTurborepo ? 'detached: true' : ''))
  const manifest = { name: 'shop', type: 'module', packageManager: 'npm@10.9.0' }
  write('package.json', JSON.stringify({ ...manifest, scripts: { start: 'node main.js' } }))
  if (!usesTurborepo) return { directory, variables, command: [process.execPath, 'main.js'] }
  const start = `"cache": false, "persistent": true, ${passThroughEnv}`
  write('turbo.json', `{ "noUpdateNotifier": true, "tasks": { "start": { ${start} } } }`)
  const turbo = join(await tool('turbo', '2.11.20'), 'bin', 'turbo')
  return {
    directory,
    variables: { ...variables, TURBO_TELEMETRY_DISABLED: '1' },
    command: [process.execPath, turbo, 'run', 'start', '--'],
  }
}
