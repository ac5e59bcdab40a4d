// The build substitutes this for the global `AbortController`. Under jsdom the global class is not
// Node's, and Node's functions refuse its signals.

import { setMaxListeners } from 'node:events'
import util from 'node:util'

function isNodes(signal: AbortSignal): boolean {
  try {
    setMaxListeners(0, signal)
    return true
  } catch {
    return false
  }
}

const Global = globalThis.AbortController
export const Controller: typeof Global = isNodes(new Global().signal)
  ? Global
  : (util.transferableAbortController().constructor as typeof Global)
const Signal = new Controller().signal.constructor as typeof AbortSignal

export function anySignal(signals: AbortSignal[]): AbortSignal {
  return Signal.any(Controller === Global ? signals : signals.map(followed))
}

function followed(signal: AbortSignal): AbortSignal {
  if (signal.constructor === Signal) return signal
  const own = new Controller()
  if (signal.aborted) own.abort(signal.reason)
  else signal.addEventListener('abort', () => own.abort(signal.reason))
  return own.signal
}
