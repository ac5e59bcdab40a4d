// A service whose jobs write their answers word by word.
//
//   GET /             the page, for a browser
//   GET /klamm.js     the page's reader of output
//   POST /answers     the question as text; responds with the job's id
//   GET /answers/:id  the answer so far, then its further words (server-sent events)

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import { serve } from '@hono/node-server'
import { Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { defineQueue, startCluster, typed } from 'klamm'

const { DATA = './data', PORT = '8080' } = process.env
const stop = new AbortController()
process.on('SIGINT', () => stop.abort())
process.on('SIGTERM', () => stop.abort())

/** Stands in for a language model. */
async function* model(question: string, signal: AbortSignal): AsyncGenerator<string> {
  const numbers = Array.from({ length: 40 }, (_, i) => i + 1)
  for (const word of `You asked: ${question} I count ${numbers.join(' ')}.`.split(/(?= )/)) {
    await sleep(100, undefined, { signal })
    yield word
  }
}

await using cluster = await startCluster({ dataDirectory: DATA, zones: 1 })
await cluster.ready()
const answers = defineQueue('answers', {
  client: cluster.client(),
  output: typed<string>(),
  jobs: { answer: { data: typed<string>() } },
})

await answers.worker(
  {
    async answer(job, { signal }) {
      for await (const word of model(job.data, signal)) await job.write(word)
    },
  },
  { concurrency: 100 },
)

const app = new Hono()
const page = readFileSync(new URL('page.html', import.meta.url), 'utf8')
// With a bundler, the page would import `klamm/browser`. In Klamm's repository it is TypeScript.
const readerUrl = new URL(import.meta.resolve('klamm/browser'))
const source = readFileSync(readerUrl, 'utf8')
const reader = readerUrl.pathname.endsWith('.ts') ? stripTypeScriptTypes(source) : source

app.get('/', context => context.html(page))
app.get('/klamm.js', context => context.body(reader, 200, { 'content-type': 'text/javascript' }))

app.post('/answers', bodyLimit({ maxSize: 1_000 }), async context => {
  // Whoever knows the id can read the answer, so it must be hard to guess.
  const options = { jobId: crypto.randomUUID() }
  const { id } = await answers.add('answer', await context.req.text(), options)
  return context.text(id, 202)
})

app.get('/answers/:id', ({ req }) => answers.outputResponse(req.param('id'), req.raw))

const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(PORT) }, address => {
  console.log(`answers: http://127.0.0.1:${address.port}`)
})
await once(stop.signal, 'abort')
server.close()
// This ends the streams. Browsers reconnect, and the next start runs the interrupted jobs again.
await answers.close({ timeoutMs: 0 })
