// The response of an export: a file of JSON Lines that is written while the browser reads it.

import type { Logger } from '@klamm/base/env'
import type { Context } from 'hono'
import type { ConsoleEnv } from './context.ts'
import { maxExports } from './limits.ts'
import { type Export, exportLimits } from './messages/export.ts'
import { slotsFor } from './slots.ts'

interface Download {
  /** Must have only characters that are safe in a header, as the name of an existing topic has. */
  readonly name: string
  readonly stream: (options: Omit<Export, 'steps' | 'view'>) => ReadableStream<Uint8Array>
}

/** What `prepare` puts in `resources` is kept until the download has ended. */
type Prepare = (resources: AsyncDisposableStack) => Promise<Download>

export function downloader(log: Logger) {
  const slots = slotsFor(maxExports, 'exports')
  return async (c: Context<ConsoleEnv>, prepare: Prepare): Promise<Response> => {
    const { clock, core, call } = c.var.context
    await using resources = new AsyncDisposableStack()
    resources.use(slots.take())
    const { name, stream } = await prepare(resources)
    const headers = {
      'content-type': 'application/jsonl; charset=utf-8',
      'content-disposition': `attachment; filename="${name}.jsonl"`,
    }
    // Nobody cancels the body of a HEAD request, or of a request whose browser has already left.
    if (c.req.method === 'HEAD') return c.body(null, 200, headers)
    const owned = resources.move()
    const onEnd = (): void => void owned.disposeAsync()
    const closed = AbortSignal.any([core.scope.signal, call.signal])
    return c.body(stream({ limits: exportLimits, clock, closed, onEnd, log }), 200, headers)
  }
}
