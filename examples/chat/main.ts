// A chat as one job: messages are signals, and each answer is a step that streams its words. The
// last part of this file is what a page would do.
//
//   POST /ID  a message as text
//   GET /ID   the chat so far, then its further words (server-sent events)

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from 'klamm'
import { readOutput } from 'klamm/browser'
import { defineQueue, typed } from 'klamm/queue'

let calls = 0

/** Stands in for a language model. Its second answer breaks off halfway. */
async function* model(messages: readonly string[]): AsyncGenerator<string> {
  const breaks = ++calls === 2
  for (const word of `bot: message ${messages.length} was "${messages.at(-1)}"\n`.split(/(?= )/)) {
    await sleep(50)
    if (breaks && word === ' was') throw new Error('the model is overloaded')
    yield word
  }
}

await using cluster = await startCluster({ zones: 1 })
await cluster.ready()
const chats = defineQueue('chats', {
  client: cluster.client(),
  output: typed<string>(),
  jobs: { chat: { signals: { message: typed<string>() } } },
})

await chats.worker(async (job, { step }) => {
  const messages: string[] = []
  for (let n = 0; ; n++) {
    // While it waits, the job needs no worker.
    const next = { event: 'message', timeout: 3_600_000 } as const
    const message = await step.waitForEvent(`message-${n}`, next)
    if (message === undefined || message === 'bye') return
    messages.push(message)
    await job.write(`you: ${message}\n`)
    const answer = async (): Promise<void> => {
      for await (const word of model(messages)) await job.write(word)
    }
    await step.run(`answer-${n}`, answer, { attempts: 3 })
  }
})

await using server = createServer(async (request, response) => {
  const id = request.url?.slice(1) ?? ''
  try {
    if (request.method !== 'POST') {
      const { status, headers, body } = await chats.outputResponse(id, request)
      await pipeline(body ?? [], response.writeHead(status, Object.fromEntries(headers)))
    } else if (Number(request.headers['content-length']) <= 1_000) {
      const isOpen = await chats.signal(id, 'message', await text(request), { repeat: true })
      response.writeHead(isOpen ? 202 : 404).end()
    } else response.writeHead(413).end()
  } catch {
    if (!response.headersSent) response.writeHead(503).end()
  }
})
await once(server.listen(0, '127.0.0.1'), 'listening')

// The id gives access to the chat, so it must be hard to guess.
const { id } = await chats.add('chat', undefined, { jobId: crypto.randomUUID() })
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${id}`

let shown = ''
const reading = readOutput<string>(url, {
  onChange(words) {
    shown = words.join('')
  },
})
for (const body of ['hello', 'hello', 'where is my parcel?', 'bye']) {
  const { ok, status } = await fetch(url, { method: 'POST', body })
  if (!ok) throw new Error(`sending a message failed with status ${status}`)
}
// The reader reconnects, and goes on where it was.
server.closeAllConnections()
const { state } = await reading
console.log(`${shown}${state}, after ${calls} calls of the model`)
await chats.close()
