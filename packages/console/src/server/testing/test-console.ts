// Starts a console on a free port, with an HTTP client that keeps the cookies and the key as the
// page does.

import { type ConsoleServerOptions, startConsole } from '../listen.ts'

export interface Reply<T> {
  readonly status: number
  readonly headers: Headers
  /** Parsed if it is JSON. */
  readonly body: T
}

export class TestBrowser {
  readonly base: string
  readonly cookies = new Map<string, string>()
  key = ''

  /** `url` is the console's; its query is ignored. */
  constructor(url: string) {
    this.base = url.replace(/\?.*/, '')
  }

  /** `path` is relative to the console's URL. Does not follow redirects. */
  async fetch(path: string, init: RequestInit = {}): Promise<Response> {
    const cookie = [...this.cookies].map(([name, value]) => `${name}=${value}`).join('; ')
    const headers = { cookie, 'klamm-console-key': this.key, ...init.headers }
    const response = await fetch(new URL(path, this.base), { ...init, headers, redirect: 'manual' })
    for (const line of response.headers.getSetCookie()) {
      const [, name = '', value = ''] = /^([^=]*)=([^;]*)/.exec(line) ?? []
      this.cookies.set(name, value)
    }
    return response
  }

  /** `path` is relative to /api/v1, such as `/topics`. */
  // biome-ignore lint/suspicious/noExplicitAny: most tests only compare the body
  async request<T = any>(method: string, path: string, json?: unknown): Promise<Reply<T>> {
    const init =
      json === undefined
        ? { method }
        : { method, body: JSON.stringify(json), headers: { 'content-type': 'application/json' } }
    const response = await this.fetch(`api/v1${path}`, init)
    const { status, headers } = response
    const isJson = headers.get('content-type')?.startsWith('application/json')
    const body = await (isJson ? response.json() : response.text())
    if (path === '/session') this.key = (body as { key?: string }).key ?? this.key
    return { status, headers, body: body as T }
  }

  /** Presents the token of `url`, if it has one. */
  async open(url: string): Promise<void> {
    const token = new URL(url).searchParams.get('token')
    if (token !== null) await this.post('/session', { token })
  }

  /** The body of a successful GET. Throws on any other status. */
  // biome-ignore lint/suspicious/noExplicitAny: most tests only compare the body
  async get<T = any>(path: string, query: Record<string, unknown> = {}): Promise<T> {
    const pairs = Object.entries(query).map(([name, value]): [string, string] => {
      return [name, typeof value === 'object' ? JSON.stringify(value) : `${value}`]
    })
    const search = pairs.length === 0 ? '' : `?${new URLSearchParams(pairs)}`
    const { status, body } = await this.request<T>('GET', path + search)
    if (status !== 200) throw new Error(`GET ${path}: ${status} ${JSON.stringify(body)}`)
    return body
  }

  // biome-ignore lint/suspicious/noExplicitAny: most tests only compare the body
  post<T = any>(path: string, json: unknown = {}): Promise<Reply<T>> {
    return this.request('POST', path, json)
  }
}

export type TestConsole = TestBrowser & AsyncDisposable & { readonly url: string }

/** The browser has already opened the URL with the token. */
export async function testConsole(options: ConsoleServerOptions): Promise<TestConsole> {
  const server = await startConsole({ port: 0, ...options })
  const browser = new TestBrowser(server.url)
  await browser.open(server.url)
  return Object.assign(browser, { url: server.url, [Symbol.asyncDispose]: server.close })
}
