// `klamm/browser`: reads the output of a job in a browser. It imports nothing, so that a page can
// load it without a bundler.

/** One value that a job's handler has passed to `job.write`. */
export interface ReadOutputEntry<Value = unknown> {
  /** Unique in the job's output, so it can be the key of a list item. */
  readonly cursor: string
  readonly attempt: number
  /** The name of the step whose function has written the value, if any. */
  readonly step?: string
  readonly value: Value
}

/** Options of `readOutput`. */
export interface ReadOutputOptions<Value = unknown> {
  /** Called with all valid values so far, in new arrays, whenever some arrive or become void. */
  readonly onChange?: ((values: Value[], entries: ReadOutputEntry<Value>[]) => void) | undefined
  /** Called before each wait for a new connection. Throw to stop reading. */
  readonly onReconnect?: ((cause: unknown) => void) | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Replaces the global `fetch`, for example to set `credentials` or to renew a token. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  readonly signal?: AbortSignal | undefined
}

/** How a job has ended, with its valid output. */
export interface ReadOutputResult<Value = unknown> {
  /** `removed` if the job was deleted meanwhile, and `unknown` if the rest cannot be read. */
  readonly state: 'completed' | 'dead' | 'cancelled' | 'removed' | 'unknown'
  readonly values: Value[]
}

/** An item of the event `void`; see the reference of queues. */
interface Void {
  readonly step: string | null
  readonly after: number
  readonly until: number
  readonly attempt?: number
}

interface StreamEvent {
  readonly type: string
  readonly data: string
}

/** This file imports nothing, so it has its own list. */
const optionNames = ['onChange', 'onReconnect', 'headers', 'fetch', 'signal']

const [minDelayMs, maxDelayMs] = [500, 5_000]
/** Three heartbeats of the server. A connection that is silent for this long is broken. */
const silenceMs = 45_000

/**
 * Reads the `outputResponse` at `url` until its job has finished, and drops void values. Reconnects
 * after a network error and after the status 408, 429 or 5xx. Rejects with the reason of `signal`,
 * or with an error that has the `status` of any other response that is not an event stream.
 */
export async function readOutput<Value = unknown>(
  url: string | URL,
  options: ReadOutputOptions<Value> = {},
): Promise<ReadOutputResult<Value>> {
  const unknown = Object.entries(options).find(
    ([name, value]) => value !== undefined && !optionNames.includes(name),
  )
  if (unknown !== undefined) {
    const known = `the options are ${optionNames.join(', ')}`
    throw new TypeError(`${unknown[0]} is not an option of readOutput; ${known}`)
  }
  const { onChange, onReconnect, signal } = options
  // `fetch` reports a malformed URL or header like a network error, which would be retried.
  if (options.fetch === undefined) new Request(url)
  const position = new Position(new Headers(options.headers))
  let entries: ReadOutputEntry<Value>[] = []
  const values = (): Value[] => entries.map(({ value }) => value)
  for (let failures = 0; ; failures++) {
    signal?.throwIfAborted()
    let cause: unknown = new Error('the stream has ended before the job')
    const onLost = (error: unknown, hasResponded: boolean): void => {
      cause = error
      if (!hasResponded) position.noResponse()
    }
    for await (const events of eventsAt(String(url), position.connect(), options, onLost)) {
      signal?.throwIfAborted()
      let end: Omit<ReadOutputResult, 'values'> | undefined
      let hasChanged = false
      for (const { type, data } of events) {
        if (position.isRestart(type)) [entries, hasChanged] = [[], true]
        const count = entries.length
        if (type === 'end') end = JSON.parse(data)
        else if (type === 'void') entries = without(entries, JSON.parse(data))
        else if (type === 'message') {
          const entry = entryOf<Value>(data)
          entries.push(entry)
          position.cursor = entry.cursor
          failures = 0
        }
        hasChanged ||= entries.length !== count
      }
      if (hasChanged) onChange?.(values(), [...entries])
      if (end !== undefined) return { ...end, values: values() }
    }
    signal?.throwIfAborted()
    onReconnect?.(cause)
    await pause(Math.min(minDelayMs * 2 ** failures, maxDelayMs), signal)
  }
}

/**
 * Where the next connection resumes. Another origin may not allow the header `Last-Event-ID`, which
 * `fetch` reports like a network error. So after such an error the cursor goes into `Accept`, which
 * needs no permission, and after the next one back again.
 */
class Position {
  cursor: string | undefined
  readonly #headers: Headers
  #usesAccept = false
  #isUnconfirmed = false

  constructor(headers: Headers) {
    this.#headers = headers
  }

  /** The headers of a new connection. */
  connect(): Headers {
    const headers = new Headers(this.#headers)
    this.#isUnconfirmed = this.#usesAccept && this.cursor !== undefined
    const after = this.#isUnconfirmed ? `; after=${this.cursor}` : ''
    headers.set('accept', `text/event-stream; void=1${after}`)
    if (!this.#usesAccept && this.cursor !== undefined) headers.set('last-event-id', this.cursor)
    return headers
  }

  noResponse(): void {
    if (this.cursor !== undefined) this.#usesAccept = !this.#usesAccept
  }

  /** Call for each event. A server that does not get `Accept` sends all values again. */
  isRestart(type: string): boolean {
    const isRestart = this.#isUnconfirmed && type !== 'resumed'
    this.#isUnconfirmed = false
    if (isRestart) this.cursor = undefined
    return isRestart
  }
}

const bytesOf = (text: string) => Uint8Array.from(atob(text), each => each.charCodeAt(0))
const restorers: Record<string, (json: never) => unknown> = {
  ...{ undefined: () => undefined, number: Number, bigint: BigInt },
  ...{ Date: text => new Date(text), URL: text => new URL(text) },
  ...{ Set: items => new Set(items), Map: entries => new Map(entries) },
  ...{ Buffer: bytesOf, Uint8Array: bytesOf },
}

/** `types` has `[type, ...path]` for each part that JSON lacks, inner ones first. */
function entryOf<Value>(data: string): ReadOutputEntry<Value> {
  const { types = [], ...entry } = JSON.parse(data)
  for (const [type, ...path] of types) {
    let [parent, key] = [entry, 'value']
    for (const next of path) [parent, key] = [Object.hasOwn(parent, key) ? parent[key] : {}, next]
    if (Object.hasOwn(restorers, type)) parent[key] = restorers[type]?.(parent[key] as never)
  }
  return entry
}

function without<Entry extends ReadOutputEntry>(entries: Entry[], voids: Void[]): Entry[] {
  return entries.filter(({ cursor, step = null, attempt }) => {
    const index = Number(cursor.split('-')[2])
    const covers = (each: Void): boolean =>
      each.step === step && index > each.after && index <= each.until
    return !voids.some(each => covers(each) && attempt < (each.attempt ?? attempt + 1))
  })
}

/** The events of one connection, by chunk. Throws only if another connection would not help. */
async function* eventsAt(
  url: string,
  headers: Headers,
  { fetch: send = fetch, signal }: Pick<ReadOutputOptions, 'fetch' | 'signal'>,
  onLost: (error: unknown, hasResponded: boolean) => void,
): AsyncGenerator<StreamEvent[]> {
  const connection = new AbortController()
  const close = (): void => connection.abort()
  let hasResponded = false
  const heard = <T>(work: Promise<T>): Promise<T | undefined> => {
    const timer = setTimeout(close, silenceMs)
    return work.catch(error => void onLost(error, hasResponded)).finally(() => clearTimeout(timer))
  }
  signal?.addEventListener('abort', close)
  try {
    const init = { headers: Object.fromEntries(headers), signal: connection.signal }
    const response = await heard(send(url, init))
    if (response === undefined) return
    hasResponded = true
    const { status, body } = response
    const type = response.headers.get('content-type')
    if (status !== 200 || body === null || !type?.startsWith('text/event-stream')) {
      const message = `${url} must respond with an event stream, got status ${status} and ${type}`
      const error = Object.assign(new Error(message), { status })
      if (status === 408 || status === 429 || status >= 500) return onLost(error, true)
      throw error
    }
    const [reader, decoder] = [body.getReader(), new TextDecoder()]
    for (let rest = ''; ;) {
      const chunk = await heard(reader.read())
      if (chunk === undefined || chunk.done) return
      const blocks = (rest + decoder.decode(chunk.value, { stream: true })).split('\n\n')
      rest = blocks.pop() ?? ''
      yield blocks.flatMap(eventOf)
    }
  } finally {
    signal?.removeEventListener('abort', close)
    close()
  }
}

/** `outputResponse` writes each field on one line. */
function eventOf(block: string): StreamEvent | [] {
  const lines = block.split('\n')
  const field = (start: string) => lines.find(line => line.startsWith(start))?.slice(start.length)
  const data = field('data: ')
  return data === undefined ? [] : { type: field('event: ') ?? 'message', data }
}

function pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise(resolve => {
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, signal?.aborted ? 0 : ms)
    signal?.addEventListener('abort', end)
  })
}
