// The `step`, `state` and `enqueue` of a handler whose queue is on Apache Kafka.

import type { AttemptSteps } from '../steps/step-host.ts'
import type { EffectHost } from '../working/handler-effects.ts'

export function refusedSteps(error: () => Error): AttemptSteps {
  const refuse = (): Promise<never> => Promise.reject(error())
  const ignore = (): void => {}
  return {
    ...{
      begin: refuse,
      prepare: refuse,
      save: refuse,
      registerUndo: refuse,
      endUndo: refuse,
      fail: refuse,
      read: refuse,
      trace: refuse,
    },
    ...{ watch: ignore, suspend: ignore, wake: ignore, halt: ignore, judge: ignore },
    rerun: refuse,
    savePatch: refuse,
    release: ignore,
    hold: ignore,
    setUnreached: ignore,
    extendTimeout: ignore,
    open: () => ({ steps: [], patienceMs: 0 }),
    token: [0, 0, 0],
    wakeJob: ignore,
  }
}

export function refusedEffects(error: (feature: string) => Error): EffectHost {
  const refuse = (feature: string) => (): never => {
    throw error(feature)
  }
  const state = refuse('state')
  return { read: state, set: state, delete: state, enqueue: refuse('enqueue') }
}
