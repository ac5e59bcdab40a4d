// A worker, which posts webhooks. Start any number on any machine: they share the work, and take
// over the unfinished webhooks of one that crashes.

import { once } from 'node:events'
import { UnrecoverableError } from 'klamm'
import { stopSignal } from './stop-signal.ts'
import { webhooks } from './webhooks.ts'

const stopped = once(stopSignal(), 'abort')

const worker = await webhooks.worker(
  async ({ id, data: { url, body }, attemptsMade }, { signal }) => {
    const response = await fetch(url, {
      method: 'POST',
      // The id lets the receiver detect duplicates.
      headers: { 'content-type': 'application/json', 'webhook-id': id },
      body: JSON.stringify(body),
      signal,
    })
    await response.body?.cancel()
    const { ok, status } = response
    if (ok) return { attempts: attemptsMade + 1 }
    // Any error leads to a retry, except UnrecoverableError.
    const isFinal = status >= 400 && status < 500 && status !== 408 && status !== 429
    throw new (isFinal ? UnrecoverableError : Error)(`the receiver returned HTTP ${status}`)
  },
  { concurrency: 50, timeout: 10_000 },
)
// Without a listener, the worker would log failures as warnings.
worker.on('failed', ({ id }, error) => console.log(`webhook ${id}: ${error.message}`))
await stopped
// This waits for the webhooks that are being posted.
await webhooks.close()
