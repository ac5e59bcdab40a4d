// Requests to the console's server. Their URLs start at the script's directory, so the page works
// under any mount path, with or without a trailing slash.

import type { ErrorResponse } from '../../src/api/common.ts'
import type { KeyParameter, NewSession, Session, SessionRequest } from '../../src/api/session.ts'
import { type Query, queryString } from './route.ts'
import { storage } from './storage.ts'
import { Store } from './store.ts'

type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

/** The login session. Undefined until the page has loaded it from the server. */
export const session = new Store<Session | undefined>(undefined)

/** Counts the changes made through the console. Each increment reloads the visible data. */
export const revision = new Store(0)

const notFromServer =
  "The response did not come from the console's server. A proxy may have sent it instead."

export class ApiError extends Error {
  /** The server's error code, or `UNREACHABLE`. */
  readonly code: string

  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}

/** The console's URL, without a trailing slash. */
const root = new URL('.', import.meta.url).href.slice(0, -1)

/** Several consoles may share an origin. */
const keyName = `klamm-key ${root}`

/** For a browser that blocks site data. */
let ownKey = ''

/** All tabs share the key, as they share the cookies that it belongs to. */
function pageKey(): string {
  return storage()?.getItem(keyName) ?? ownKey
}

/** For a link or an EventSource, which cannot send the key in a header. */
export function withKey(url: string): string {
  const parameter: KeyParameter = 'consoleKey'
  return `${url}${url.includes('?') ? '&' : '?'}${parameter}=${pageKey()}`
}

export async function startSession(body: SessionRequest): Promise<void> {
  const { key, ...started } = await request<NewSession>('POST', apiUrl('session'), { body })
  ownKey = key
  storage()?.setItem(keyName, key)
  session.set(started)
}

/** The token in the page's URL, which must not stay in the address bar. */
const token = new URLSearchParams(location.search).get('token')
if (token !== null)
  history.replaceState(null, '', location.origin + location.pathname + location.hash)

export async function loadSession(): Promise<void> {
  // After a failure the page asks for the token, unless the browser has presented it earlier.
  if (token !== null) await startSession({ token }).catch(() => {})
  if (session.value === undefined) session.set(await request<Session>('GET', apiUrl('session')))
}

export const iconUrl = `${root}/icon.svg`

export function apiUrl(path: string, query: Query = {}): string {
  return `${root}/api/v1/${path}${queryString(query)}`
}

/** Whether a name can stand in the path of a URL as it is. */
export function isPathSegment(name: string): boolean {
  return /^(?!\.\.?$)[\w.-]+$/.test(name)
}

/** `route` is empty, or starts with a slash. */
export function queueUrl(queue: string, route: string, query: Query = {}): string {
  if (isPathSegment(queue)) return apiUrl(`queues/${queue}${route}`, query)
  return apiUrl(`queues/-${route}`, { queue, ...query })
}

export async function request<T>(
  method: Method,
  url: string,
  { body, signal }: { body?: unknown; signal?: AbortSignal } = {},
): Promise<T> {
  const response = await fetch(url, {
    method,
    signal: signal ?? null,
    headers: {
      // For the path of cookies. A proxy may hide it from the server.
      'Klamm-Console-Path': new URL(root).pathname,
      'Klamm-Console-Key': pageKey(),
      ...(body !== undefined && { 'Content-Type': 'application/json' }),
    },
    body: body === undefined ? null : JSON.stringify(body),
  }).catch(() => {
    throw new ApiError('UNREACHABLE', "The console's server did not respond.")
  })
  // A proxy in front of the console sends error pages that are not JSON.
  const parsed: unknown = await response.json().catch(() => undefined)
  if (response.ok && parsed !== undefined) return parsed as T
  const { code = `HTTP_${response.status}`, message = notFromServer } =
    (parsed as Partial<ErrorResponse> | undefined)?.error ?? {}
  noteErrorCode(code)
  throw new ApiError(code, message)
}

/** Shows the login page if `code` means that the session has expired. */
export function noteErrorCode(code: string): void {
  if (session.value === undefined) return
  if (code === 'LOGIN_REQUIRED') session.set({ ...session.value, needs: 'login' })
  if (code === 'TOKEN_REQUIRED') session.set({ ...session.value, needs: 'token' })
}

/**
 * Sends a request that changes the cluster, and then reloads the visible data. The data is also
 * reloaded after a failure, because even a failed request may have had an effect.
 */
export async function change<T>(method: Method, url: string, body?: unknown): Promise<T> {
  try {
    return await request<T>(method, url, { body })
  } finally {
    revision.set(revision.value + 1)
  }
}

export function asError(caught: unknown): Error {
  return caught instanceof Error ? caught : new Error(String(caught))
}
