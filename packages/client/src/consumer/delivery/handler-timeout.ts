// Applies `handlerTimeoutMs` to one call of a handler.

import type { Clock } from '@klamm/base/env'
import { KafkaError } from '../../errors.ts'

/**
 * Rejects with ERR_HANDLER at the timeout, and passes that error to `onTimeout`. The timer ends
 * with `closed`, so that a handler that hangs does not keep the process running.
 */
export async function withHandlerTimeout(
  limit: { readonly clock: Clock; readonly timeoutMs: number; readonly closed: AbortSignal },
  call: () => unknown,
  onTimeout?: (error: KafkaError) => void,
): Promise<unknown> {
  const { clock, timeoutMs, closed } = limit
  const { promise, reject } = Promise.withResolvers<never>()
  const timer = clock.setTimer(timeoutMs, () => {
    const message = `the handler did not finish within handlerTimeoutMs (${timeoutMs})`
    const error = new KafkaError('ERR_HANDLER', message, { fatal: false })
    reject(error)
    onTimeout?.(error)
  })
  const cancel = (): void => timer.cancel()
  closed.addEventListener('abort', cancel)
  try {
    return await Promise.race([call(), promise])
  } finally {
    cancel()
    closed.removeEventListener('abort', cancel)
  }
}
