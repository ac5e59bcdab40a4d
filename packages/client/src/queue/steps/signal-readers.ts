// A definition's schema may take any time to read a signal. The run waits for that before it
// delivers the signal, because a later end would otherwise overtake it, and win a race in one run
// only. Job threads import this file.

import { AsyncResource } from 'node:async_hooks'
import type { StepRequest } from './step-host.ts'

/** The argument after the options of a wait for signals. It must not reject. */
export type SignalReader = (received: unknown) => Promise<unknown>

const readers = new WeakMap<StepRequest, SignalReader>()

/** The reader keeps the asynchronous context of the handler's call. */
export function withReader(request: StepRequest, reader: SignalReader | undefined): StepRequest {
  // `names.map(step.waitForEvent)` passes something else there.
  if (typeof reader === 'function') readers.set(request, AsyncResource.bind(reader))
  return request
}

export function readerOf(request: StepRequest): SignalReader | undefined {
  return readers.get(request)
}
