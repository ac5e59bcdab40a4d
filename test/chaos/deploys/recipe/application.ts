// The files that the manual leaves to its reader, for each framework. All have two routes:
// `/add?name&kind&on` adds a job, after 12 s if it is of the kind `slow`, and `/events` never ends.

import type { Files } from './manual.ts'

/**
 * A job with `on` is quick except on that instance. Slow work counts its time from the signal, so
 * it is open then on a machine of any speed. The database's state is a file, because a bundler may
 * copy this module.
 */
const shop = `import { appendFileSync, existsSync, writeFileSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { defaultBroker, defineQueue, typed } from 'klamm/queue'

const { BROKEN, INSTANCE, LEDGER, MARKS } = process.env
const mark = name => writeFileSync(/* turbopackIgnore: true */ MARKS + name, '')
const has = name => existsSync(/* turbopackIgnore: true */ MARKS + name)
const note = (event, name) => appendFileSync(LEDGER, event + ' ' + name + '\\n')

async function outlastSignal(what, ms) {
  mark(what)
  while (!has('signal')) await setTimeout(50)
  await setTimeout(ms)
}

export const db = {
  query() {
    if (has('closing')) throw new Error('the database is closed')
  },
  async end() {
    mark('closing')
    await setTimeout(1000)
    mark('closed')
  },
}

export const mail = defineQueue('mail', { jobs: { welcome: { data: typed() } } })

export async function send({ name, kind, on }) {
  const run = [name, INSTANCE, crypto.randomUUID()].join('/')
  note('started', run)
  if (on === INSTANCE && !has('job')) await outlastSignal('job', kind === 'long' ? 13000 : 2000)
  db.query()
  note('finished', run)
  note('ran', name)
}

// A broken build waits for a dependency in vain, until the test lets it give up.
if (BROKEN) {
  mail.worker = async () => {
    await (await defaultBroker()).ready()
    const { reasons } = await (await defaultBroker()).health()
    if (reasons.every(each => each.includes('application'))) mark('copied')
    if (has('signal')) throw new Error('the dependency is away')
    return await setTimeout(200).then(mail.worker)
  }
}

export const startWorkers = () => mail.worker({ welcome: job => send(job.data) })

export async function add(url) {
  const data = Object.fromEntries(new URL(url, 'http://shop').searchParams)
  if (data.kind === 'slow') await outlastSignal('request', 12000)
  db.query()
  await mail.add('welcome', data)
  return 'added'
}

export function events() {
  let timer
  const tick = new TextEncoder().encode('data: tick\\n\\n')
  const start = stream => void (timer = setInterval(() => stream.enqueue(tick), 200))
  const body = new ReadableStream({ start, cancel: () => clearInterval(timer) })
  return new Response(body, { headers: { 'content-type': 'text/event-stream' } })
}
`

export const plainFiles: Files = {
  'app.js': `${shop}
export async function app(request, response) {
  if (request.url !== '/events') return response.end(await add(request.url))
  response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: tick\\n\\n')
}
export { app as routes }`,
}

export const fastifyFiles: Files = {
  'app.js': `${shop}
export async function routes(app) {
  app.get('/add', request => add(request.url))
  app.get('/events', async () => events())
  app.addHook('onClose', () => db.end())
}`,
}

const compilerOptions = {
  ...{ target: 'es2023', module: 'nodenext', outDir: 'dist', types: ['node'], allowJs: true },
  ...{ experimentalDecorators: true, emitDecoratorMetadata: true, skipLibCheck: true },
}

export const nestFiles: Files = {
  'tsconfig.json': JSON.stringify({ compilerOptions, files: ['main.ts'] }),
  'queues.js': shop,
  'mailer.ts': `import { Injectable } from '@nestjs/common'
import { db, send } from './queues.js'

@Injectable()
export class Mailer {
  send(data: any) { return send(data) }
  onModuleDestroy() { return db.end() }
}`,
  'app.module.ts': `import { Controller, Get, Module, Req, Sse } from '@nestjs/common'
import { interval, map } from 'rxjs'
import { MailWorker } from './mail.worker.js'
import { Mailer } from './mailer.js'
import { add } from './queues.js'

@Controller()
class Routes {
  @Get('add') add(@Req() request: { url: string }) { return add(request.url) }
  @Sse('events') events() { return interval(200).pipe(map(() => ({ data: 'tick' }))) }
}

@Module({ controllers: [Routes], providers: [Mailer, MailWorker] })
export class AppModule {}`,
}

export const gatewayFiles: Files = {
  'events.gateway.ts': `import { WebSocketGateway, WebSocketServer } from '@nestjs/websockets'
import type { Server } from 'socket.io'

@WebSocketGateway()
export class EventsGateway {
  @WebSocketServer() server?: Server
}`,
  'app.module.ts': `import { EventsGateway } from './events.gateway.js'
${nestFiles['app.module.ts']?.replace('providers: [', 'providers: [EventsGateway, ')}`,
}

export const nextFiles: Files = {
  'workers.js': shop,
  'app/add/route.js': `import { add } from '../../workers.js'
export const GET = async request => new Response(await add(request.url))`,
  'app/events/route.js': `import { events } from '../../workers.js'
export const GET = () => events()`,
}

export const sharedPackage = `${shop}export { defaultBroker } from 'klamm'`

export const svelteFiles: Files = {
  'vite.config.js': `import adapter from '@sveltejs/adapter-node'
import { sveltekit } from '@sveltejs/kit/vite'
export default { plugins: [sveltekit({ adapter: adapter() })] }`,
  'src/app.html': '<head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body>',
  // Prerendering runs the hooks during the build.
  'src/routes/+page.svelte': '<h1>Shop</h1>',
  'src/routes/+page.js': 'export const prerender = true',
  'src/routes/add/+server.js': `import { add } from '@shop/jobs'
export const GET = async ({ url }) => new Response(await add(url))`,
  'src/routes/events/+server.js': `import { events } from '@shop/jobs'
export const GET = () => events()`,
}
