// `klamm/browser` in Chromium, and the output and step values of a handler in a thread.

import { channel } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { stripTypeScriptTypes } from 'node:module'
import type { AddressInfo } from 'node:net'
import { pipeline } from 'node:stream/promises'
import { deserialize, serialize } from 'node:v8'
import { expect, onTestFinished, test } from 'vitest'
import { readOutput } from '../../../packages/library/src/browser.ts'
import { chromiumPath, launchChromium } from '../console-browser/browser.ts'
import { testCluster } from '../test-cluster.ts'

const reader = new URL('../../../packages/library/src/browser.ts', import.meta.url)
const script = `
  const onChange = values => { window.shown = values.join(' ') }
  window.state = (await readOutput('/output', { onChange })).state`

test.skipIf(chromiumPath === undefined)(
  'a page resumes after a shutdown and a 502, and drops the values that have become void meanwhile',
  async () => {
    await using cluster = await testCluster({ durability: 'memory' })
    await using queue = await cluster.client().queue('answers', { backoff: false })
    const refused = Promise.withResolvers<void>()
    let runs = 0
    queue.worker(async (job, { step }) => {
      await step.run('greet', () => job.write('é\u2028🙂'))
      await job.write(runs === 0 ? 'ship' : 'do not ship')
      await refused.promise
      if (runs++ === 0) throw new Error('failed')
    })
    const { id } = await queue.add('answer', {})
    await using next = await cluster.client().queue('answers')
    const instances = [queue, undefined]
    const code = stripTypeScriptTypes(readFileSync(reader, 'utf8')) + script
    const server = createServer(async (request, response) => {
      if (request.url !== '/output') {
        response.setHeader('content-type', 'text/html').end(`<script type=module>${code}</script>`)
        return
      }
      const instance = instances.length > 0 ? instances.shift() : next
      if (instance === undefined) return void response.writeHead(502).end(refused.resolve)
      const { status, headers, body } = await instance.outputResponse(id, request)
      response.writeHead(status, Object.fromEntries(headers))
      await pipeline(body ?? [], response).catch(() => {})
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => server.close().closeAllConnections())
    await using browser = await launchChromium(chromiumPath as string)
    const tab = await browser.newPage()
    const seen = (name: string) =>
      expect.poll(() => tab.evaluate(`window.${name}`), { timeout: 90_000 })
    await tab.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
    await seen('shown').toBe('é\u2028🙂 ship')
    channel('klamm:exiting').publish({})
    await seen('state').toBe('completed')
    await seen('shown').toBe('é\u2028🙂 do not ship')
  },
  240_000,
)

test.skipIf(chromiumPath === undefined)(
  'a page resumes from another origin that does not allow Last-Event-ID',
  async () => {
    await using cluster = await testCluster({ durability: 'memory' })
    await using queue = await cluster.client().queue('answers')
    queue.worker(job => Promise.all(['a', 'b'].map(value => job.write(value))))
    const job = await queue.add('answer', {})
    await job.waitUntilFinished()
    const lastBodies = new Map<unknown, string>()
    const listening = async (server: ReturnType<typeof createServer>): Promise<string> => {
      await once(server.listen(0, '127.0.0.1'), 'listening')
      onTestFinished(() => server.close().closeAllConnections())
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }
    const api = await listening(
      createServer(async (request, response) => {
        response.setHeader('access-control-allow-origin', '*')
        response.setHeader('access-control-allow-headers', 'content-type, authorization')
        if (request.method === 'OPTIONS') return void response.end()
        // As a server of 0.5.0, which ignores the parameter `after`.
        if (request.url === '/old') request.headers.accept = 'text/event-stream; void=1'
        const all = await (await queue.outputResponse(job.id, request)).text()
        const body = lastBodies.has(request.url) ? all : all.slice(0, all.indexOf('"b"'))
        lastBodies.set(request.url, body)
        response.setHeader('content-type', 'text/event-stream').end(body)
      }),
    )
    const code = `${stripTypeScriptTypes(readFileSync(reader, 'utf8'))}
    window.all = await Promise.all(['new', 'old'].map(path => readOutput('${api}/' + path)))`
    const site = await listening(
      createServer((_, response) => {
        response.setHeader('content-type', 'text/html').end(`<script type=module>${code}</script>`)
      }),
    )
    await using browser = await launchChromium(chromiumPath as string)
    const tab = await browser.newPage()
    await tab.goto(site)
    const whole = { state: 'completed', values: ['a', 'b'] }
    await expect.poll(() => tab.evaluate('window.all'), { timeout: 90_000 }).toEqual([whole, whole])
    expect(lastBodies.get('/new')).not.toContain('"a"')
  },
  240_000,
)

test('the reader stops at a refusal, a login page, a bad address and an abort', async () => {
  const responding = (status: number) => ({ fetch: async () => new Response('no', { status }) })
  await expect(readOutput('/', responding(404))).rejects.toMatchObject({ status: 404 })
  await expect(readOutput('/', responding(200))).rejects.toThrow('an event stream')
  await expect(readOutput('no address')).rejects.toThrow(TypeError)
  const stop = new AbortController()
  const options = { ...responding(503), signal: stop.signal, onReconnect: () => stop.abort('left') }
  await expect(readOutput('/', options)).rejects.toBe('left')
})

test('a handler in a thread writes each value and line once, and has the serializer', async () => {
  await using cluster = await testCluster({ durability: 'memory' })
  const steps = { serialize: (value: unknown) => serialize(value), deserialize }
  await using queue = await cluster.client().queue('chat', { steps })
  queue.worker(new URL('../queue-handlers/socket-output.ts', import.meta.url))
  const job = await queue.add('chat', {})
  const { values } = await readOutput('/', {
    fetch: (_url, init) => queue.outputResponse(job.id, new Request('http://app/', init)),
  })
  expect(values.join(' ')).toBe('0: do not ship 1: do not ship 2: do not ship')
  expect(await job.waitUntilFinished()).toBe(3)
  expect((await queue.getJob(job.id))?.log.map(({ text }) => text)).toEqual(['0', '1', '2'])
  const unbound = await queue.add('unbound', {})
  expect(await unbound.waitUntilFinished()).toBe(3)
  const written: unknown[] = []
  for await (const { value } of queue.output(unbound.id, { follow: false })) written.push(value)
  // The values of a listener that is not bound to its step outlast the step's failure.
  expect(written.join(' ')).toBe([0, 1, 2].map(i => `${i}: do ship do not ship`).join(' '))
}, 240_000)
