// The build substitutes this for the global `AbortController`. Older Node versions warn of a leak
// at a signal's eleventh listener, but one signal of ours serves any number of pending requests.

import { getMaxListeners, setMaxListeners } from 'node:events'

const Native = globalThis.AbortController

class Unlimited extends Native {
  constructor() {
    super()
    setMaxListeners(0, this.signal)
  }
}

function hasListenerLimit(): boolean {
  try {
    return getMaxListeners(new Native().signal) > 0
  } catch {
    // Not Node's own class, as under jsdom.
    return false
  }
}

export const Controller: typeof Native = hasListenerLimit() ? Unlimited : Native
