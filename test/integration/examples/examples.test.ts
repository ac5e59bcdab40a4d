// Runs the programs in examples/ the way a user would.

import type { ChildProcess } from 'node:child_process'
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { spawn, temporaryDirectory } from '@klamm/base/fixture'
import { ProvisionedCluster } from 'klamm/provision'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { chromiumPath, launchChromium, watchedPage } from '../console-browser/browser.ts'
import { eventually } from '../eventually.ts'
import { bundledApplication } from '../package/bundled.ts'
import { linkPackages } from '../package/cached-directory.ts'

const running: Program[] = []

afterEach(() => {
  for (const { child } of running.splice(0)) child.kill('SIGKILL')
})

/** One run of an example's main.ts. */
class Program {
  readonly child: ChildProcess
  readonly ended: Promise<number | null>
  out = ''
  err = ''

  constructor(example: string, env: Readonly<Record<string, string>> = {}) {
    const folder = fileURLToPath(new URL(`../../../examples/${example}/`, import.meta.url))
    const options = { cwd: folder, env: { ...process.env, PORT: '0', ...env } }
    this.child = spawn(process.execPath, ['main.ts'], options)
    this.child.stdout?.on('data', (chunk: Buffer) => {
      this.out += chunk.toString()
    })
    this.child.stderr?.on('data', (chunk: Buffer) => {
      this.err += chunk.toString()
    })
    this.ended = new Promise(resolve => this.child.on('close', resolve))
    running.push(this)
  }

  /**
   * Waits until the output has matched `pattern` `times` times, and returns the first capture group
   * of the last match.
   */
  printed(pattern: RegExp, times = 1): Promise<string> {
    return eventually(async () => {
      const { exitCode } = this.child
      if (exitCode !== null)
        throw new Error(`the example exited with ${exitCode}: ${this.out}${this.err}`)
      const found = [...this.out.matchAll(new RegExp(pattern, 'gm'))]
      return found.length < times ? undefined : found.at(-1)?.[1]
    }, `${pattern} on standard output`)
  }

  async stop(): Promise<void> {
    this.child.kill('SIGTERM')
    expect([await this.ended, this.err]).toEqual([0, ''])
  }
}

/** Copies an example that starts many brokers, so that it runs on the bundled code. */
function bundled(example: string): string {
  const original = fileURLToPath(new URL(`../../../examples/${example}/`, import.meta.url))
  const copy = join(original, '.cache')
  rmSync(copy, { recursive: true, force: true })
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }))
  for (const entry of readdirSync(original, { withFileTypes: true })) {
    if (entry.isFile()) cpSync(join(original, entry.name), join(copy, entry.name))
  }
  linkPackages(bundledApplication, copy)
  return `${example}/.cache`
}

interface Receiver extends AsyncDisposable {
  readonly url: string
  /** The number of deliveries per webhook id. */
  readonly counts: ReadonlyMap<string, number>
}

/**
 * Starts an HTTP server that receives webhooks. `answer` returns the status code for the `count`-th
 * delivery of a webhook.
 */
async function startReceiver(
  answer: (path: string, count: number) => number | Promise<number>,
): Promise<Receiver> {
  const counts = new Map<string, number>()
  const server: Server = createServer(async (request, response) => {
    const id = String(request.headers['webhook-id'])
    const count = (counts.get(id) ?? 0) + 1
    counts.set(id, count)
    response.statusCode = await answer(request.url ?? '', count)
    response.end()
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return {
    url: `http://127.0.0.1:${port}`,
    counts,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections()
      await new Promise(resolve => server.close(resolve))
    },
  }
}

async function order(service: string, url: string): Promise<string> {
  const response = await fetch(service, { method: 'POST', body: JSON.stringify({ url, body: 1 }) })
  expect(response.status).toBe(202)
  return response.headers.get('location') ?? ''
}

/** Waits until a webhook's job is completed or dead, and returns its status. */
function outcome(service: string, path: string): Promise<object> {
  return eventually(async () => {
    const response = await fetch(new URL(path, service))
    expect(response.status).toBe(200)
    const status = (await response.json()) as { readonly state: string }
    return status.state === 'completed' || status.state === 'dead' ? status : undefined
  }, `waiting for the job ${path} to be completed or dead`)
}

test('background tasks: a webhook is delivered, retried, rejected or abandoned', async () => {
  await using receiver = await startReceiver((path, count) => {
    if (path === '/late') return count < 3 ? 503 : 200
    return { '/well': 200, '/gone': 410 }[path] ?? 500
  })
  const program = new Program(bundled('background-tasks'))
  const service = await program.printed(/^service: (.*)$/)
  const nonsense = await fetch(service, { method: 'POST', body: '{"url":"ftp://x"}' })
  expect(nonsense.status).toBe(400)
  const body = JSON.stringify({ url: receiver.url, body: 'x'.repeat(2_000_000) })
  expect((await fetch(service, { method: 'POST', body })).status).toBe(413)
  const paths = ['/well', '/late', '/gone', '/never']
  const places = await Promise.all(paths.map(path => order(service, `${receiver.url}${path}`)))
  expect(await Promise.all(places.map(place => outcome(service, place)))).toMatchObject([
    { state: 'completed', result: { attempts: 1 } },
    { state: 'completed', result: { attempts: 3 } },
    { state: 'dead', attemptsMade: 1, error: expect.stringContaining('returned HTTP 410') },
    { state: 'dead', attemptsMade: 4, error: expect.stringContaining('returned HTTP 500') },
  ])
  await program.stop()
})

test('background tasks: service and workers are killed while busy, and nothing is lost', async () => {
  const isOpen = Promise.withResolvers<number>()
  await using receiver = await startReceiver(() => isOpen.promise)
  const program = new Program(bundled('background-tasks'))
  const before = await program.printed(/^service: (.*)$/)
  const orders = Array.from({ length: 20 }, () => order(before, receiver.url))
  const places = await Promise.all(orders)
  await eventually(async () => receiver.counts.size > 0 || undefined, 'the first webhook')
  const atWork = [...receiver.counts.keys()]
  const names = ['service', 'worker-1', 'worker-2']
  const isProcess = (name: string) => new RegExp(`^${name} is process (\\d+)$`)
  for (const name of names) {
    process.kill(Number(await program.printed(isProcess(name))), 'SIGKILL')
  }
  isOpen.resolve(200)
  const after = await program.printed(/^service: (.*)$/, 2)
  for (const place of places) {
    expect(await outcome(after, place)).toMatchObject({ state: 'completed' })
  }
  for (const id of atWork) expect(receiver.counts.get(id)).toBeGreaterThan(1)
  const processes = await Promise.all(names.map(name => program.printed(isProcess(name), 2)))
  await program.stop()
  for (const id of processes) expect(() => process.kill(Number(id), 0)).toThrow('ESRCH')
})

test.skipIf(chromiumPath === undefined)('live output: the page survives a reload', async () => {
  const data = temporaryDirectory()
  const program = new Program(bundled('live-output'), { DATA: data })
  await using browser = await launchChromium(chromiumPath as string)
  const url = await program.printed(/^answers: (.*)$/)
  const { page, problems } = await watchedPage(browser, [url])
  await page.goto(url)
  await page.getByRole('textbox').fill('<b>why</b>?')
  await page.keyboard.press('Enter')
  await page.getByText('You asked').waitFor()
  await page.reload()
  await page.getByText('completed').waitFor()
  const numbers = Array.from({ length: 40 }, (_, i) => i + 1).join(' ')
  expect(await page.textContent('#answer')).toBe(`You asked: <b>why</b>? I count ${numbers}.`)
  expect(problems).toEqual([])
  await program.stop()
})

test('one topic, three readers: the output matches its README', async () => {
  const program = new Program(bundled('one-topic-three-readers'))
  expect([await program.ended, program.err]).toEqual([0, ''])
  const file = '../../../examples/one-topic-three-readers/README.md'
  const readme = readFileSync(new URL(file, import.meta.url), 'utf8')
  expect(readme).toContain(`\`\`\`\n${program.out}\`\`\`\n`)
})

test('chat: the output matches its README', async () => {
  const program = new Program(bundled('chat'))
  expect([await program.ended, program.err]).toEqual([0, ''])
  const file = new URL('../../../examples/chat/README.md', import.meta.url)
  expect(readFileSync(file, 'utf8')).toContain(`\`\`\`\n${program.out}\`\`\`\n`)
})

test('counts per minute: the output matches its README', async () => {
  const program = new Program(bundled('counts-per-minute'))
  expect([await program.ended, program.err]).toEqual([0, ''])
  const file = new URL('../../../examples/counts-per-minute/README.md', import.meta.url)
  expect(readFileSync(file, 'utf8')).toContain(`\`\`\`\n${program.out}\`\`\`\n`)
})

/** Nine brokers are slow on a busy machine. */
const timeout = 600_000

test('msk-shaped: the output matches its README, and no record is lost', { timeout }, async () => {
  const TMPDIR = temporaryDirectory()
  // A provisioned cluster outlives a killed program, and would occupy ports that later runs need.
  onTestFinished(async () => {
    for (const home of readdirSync(TMPDIR).filter(name => /^klamm-\w{6}$/.test(name))) {
      await new ProvisionedCluster(join(TMPDIR, home), 'shop').destroy()
    }
  })
  const program = new Program(bundled('msk-shaped'), { TMPDIR })
  // Ignore the Node warnings that KafkaJS's timers cause.
  expect([
    await program.ended,
    program.err.replace(/^.*Timeout.*\n|^\(Use `node.*\n/gm, ''),
  ]).toEqual([0, ''])
  const file = '../../../examples/msk-shaped/README.md'
  const readme = readFileSync(new URL(file, import.meta.url), 'utf8')
  expect(readme).toContain(`\`\`\`\n${program.out}\`\`\`\n`)
})

/** Yields the text of each server-sent event as it arrives, starting after the event id `last`. */
async function* entries(book: string, last?: number): AsyncGenerator<string> {
  const headers: Record<string, string> = last === undefined ? {} : { 'Last-Event-ID': `${last}` }
  const { body } = await fetch(`${book}/entries`, { headers })
  let text = ''
  for await (const chunk of (body ?? new ReadableStream()).pipeThrough(new TextDecoderStream())) {
    text += chunk
    for (let end = text.indexOf('\n\n'); end >= 0; end = text.indexOf('\n\n')) {
      yield /"text":"(.*?)"/.exec(text.slice(0, end))?.[1] ?? ''
      text = text.slice(end + 2)
    }
  }
}

test('embedded: the guest book keeps its entries after a graceful stop and after a kill', async () => {
  const DATA = temporaryDirectory()
  const example = bundled('embedded')
  const start = async (): Promise<{ program: Program; book: string }> => {
    const program = new Program(example, { DATA })
    return { program, book: await program.printed(/^guest book: (.*)$/) }
  }
  const write = async (book: string, text: string): Promise<void> => {
    const body = JSON.stringify({ name: 'Ada', text })
    expect((await fetch(`${book}/entries`, { method: 'POST', body })).status).toBe(201)
  }
  const first = await start()
  await write(first.book, 'one')
  await write(first.book, 'two')
  const reader = entries(first.book)
  expect([await reader.next(), await reader.next()]).toMatchObject([
    { value: 'one' },
    { value: 'two' },
  ])
  // Stop the program while a client is still reading the event stream.
  await first.program.stop()
  expect(await reader.next()).toMatchObject({ done: true })
  const second = await start()
  await write(second.book, 'three')
  second.program.child.kill('SIGKILL')
  await second.program.ended
  const third = await start()
  const again: string[] = []
  for await (const text of entries(third.book, 0)) {
    again.push(text)
    if (text === 'three') break
  }
  expect(again).toEqual(['two', 'three'])
  await third.program.stop()
})

test('the saga leaves only the bookings of the trip that has completed', async () => {
  const program = new Program(bundled('saga'))
  expect(await program.ended, program.err).toBe(0)
  expect(program.out).toMatch(/released lima.payment.*released lima.flight/s)
  expect(program.out).toMatch(/rome is completed.*oslo is dead.*lima is cancelled/s)
  expect(program.out).toContain('left: rome/flight, rome/payment, rome/room\n')
})
