// Uses a mounted console as a browser does, and tries its guards. The tests of every framework and
// runtime share it.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'

/** Follows redirects, accepts compression, and sends a cookie only below its path. */
class Visitor {
  key = ''
  readonly #cookies = new Map<string, { readonly path: string; readonly pair: string }>()

  async fetch(start: URL | string, init: RequestInit = {}): Promise<Response> {
    let url = new URL(start)
    for (let hops = 0; hops < 6; hops++) {
      const { pathname } = url
      const cookie = [...this.#cookies.values()]
        .filter(({ path }) => `${pathname}/`.startsWith(path.replace(/\/?$/, '/')))
        .map(({ pair }) => pair)
        .join('; ')
      const headers = {
        cookie,
        'klamm-console-key': this.key,
        'accept-encoding': 'gzip, br',
        ...init.headers,
      }
      const response = await fetch(url, { ...init, headers, redirect: 'manual' })
      for (const line of response.headers.getSetCookie()) {
        const [pair = ''] = line.split(';')
        const path = /; Path=([^;]*)/.exec(line)?.[1] ?? pathname.replace(/\/[^/]*$/, '')
        this.#cookies.set(`${pair.split('=')[0]} ${path}`, { path, pair })
      }
      const location = response.headers.get('location')
      if (location === null) return response
      await response.arrayBuffer()
      url = new URL(location, url)
    }
    throw new Error(`${start} redirects in a loop`)
  }

  get cookiePaths(): string[] {
    return [...this.#cookies.values()].map(({ path }) => path)
  }
}

/** `root` is the console's URL without a trailing slash. Rejects if anything does not work. */
export async function visitConsole(root: string, token: string): Promise<void> {
  await openPage(`${root}/?token=${token}`, root)
  const visitor = await openPage(`${root}?token=${token}`, root)
  const call = (method: string, path: string, json?: unknown, more = {}) => {
    const body = json === undefined ? null : JSON.stringify(json)
    const type = body === null ? {} : { 'content-type': 'application/json' }
    const headers = { origin: new URL(root).origin, ...type, ...more }
    return visitor.fetch(`${root}/api/v1/${path}`, { method, body, headers })
  }
  const expectStatus = async (status: number, sent: Promise<Response>): Promise<void> => {
    const response = await sent
    const text = await response.text()
    assert.equal(response.status, status, `${response.url}: ${response.status} ${text}`)
  }
  const name = `visit.${randomUUID()}`
  await expectStatus(201, call('POST', 'topics', { name, partitions: 1 }))
  await expectStatus(200, call('PATCH', `topics/${name}`, { configs: { 'retention.ms': '60000' } }))
  const text = 'grüße, 世界'
  const produce = () => call('POST', `topics/${name}/messages`, { value: { format: 'text', text } })
  // More tails than may be open at once: each must end when its reader leaves.
  for (let i = 0; i < 9; i++) {
    let received = ''
    const { body } = await call('GET', `topics/${name}/tail`)
    for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      received += chunk
      if (received.includes(i === 0 ? text : '\n\n')) break
      if (i === 0) await expectStatus(201, produce())
    }
    assert.match(received, /^event: messages\n/)
    assert.ok(i > 0 || received.includes(text), `the tail ended without the record: ${received}`)
  }
  await expectStatus(401, fetch(`${root}/api/v1/topics`))
  await expectStatus(403, call('POST', 'topics', { name: 'a' }, { origin: 'https://other.test' }))
  await expectStatus(403, call('GET', 'topics', undefined, { 'sec-fetch-site': 'cross-site' }))
  for (const type of ['text/plain', 'application/x-www-form-urlencoded']) {
    await expectStatus(400, call('POST', 'topics', { name: 'a' }, { 'content-type': type }))
  }
  await expectStatus(413, call('POST', 'session', { token: 'x'.repeat(20_000) }))
  assert.equal(await statusForHost(`${root}/app.js`, 'other.test'), 403)
  await expectStatus(200, call('DELETE', `topics/${name}`))
}

async function openPage(url: string, root: string): Promise<Visitor> {
  const visitor = new Visitor()
  const page = await visitor.fetch(url, { headers: { accept: 'text/html' } })
  const html = await page.text()
  assert.equal(page.status, 200, html)
  const [address = '', token] = page.url.split('?token=')
  assert.equal(address.replace(/\/$/, ''), root)
  assert.match(page.headers.get('content-security-policy') ?? '', /^default-src 'none'/)
  const session = await visitor.fetch(`${root}/api/v1/session`, {
    method: 'POST',
    body: JSON.stringify({ token }),
    headers: { 'content-type': 'application/json', 'klamm-console-path': new URL(root).pathname },
  })
  visitor.key = ((await session.json()) as { key: string }).key
  assert.deepEqual(visitor.cookiePaths, [new URL(root).pathname])
  const links = Array.from(html.matchAll(/(?:href|src)="([^"]*)"/g), ([, link = '']) => link)
  const files = links.map(link => new URL(link, page.url).href)
  assert.deepEqual(files, [`${root}/icon.svg`, `${root}/app.css`, `${root}/app.js`])
  for (const file of files) {
    const response = await visitor.fetch(file)
    assert.equal(response.status, 200, `${file}: ${await response.text()}`)
  }
  return visitor
}

/** `fetch` does not let its caller set the Host header. */
async function statusForHost(url: string, host: string): Promise<number | undefined> {
  const request = get(url, { headers: { host }, agent: false })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  return response.resume().statusCode
}
