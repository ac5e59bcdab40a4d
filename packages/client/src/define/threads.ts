// The two ends of a definition's worker with threads; see `ThreadLink`.

import { definedSerde } from '../queue/definitions/defined-serdes.ts'
import {
  type DefinedTarget,
  runLink,
  type ThreadLink,
  threadLink,
} from '../queue/definitions/definitions.ts'
import type { JobContext, JobHandler } from '../queue/types/types.ts'
import { outputOf, validateParsed } from '../serde/validation.ts'
import { runOf, withSource } from './handlers.ts'
import { exactTextOf, plainSerde, withExactText } from './serdes.ts'
import { fromStored, toStored } from './stored-values.ts'
import { restoredFrom, type Values } from './values.ts'

export interface QueueValues {
  readonly state: Values | undefined
  readonly output: Values | undefined
}

export function threadLinkOf({ name, defined }: DefinedTarget, names: string[]): ThreadLink {
  const state = definedSerde(name, defined)?.serde ?? plainSerde
  return { queue: name, names, state, toThread, fromThread: restoredFrom }
}

/** A copy between threads loses the symbol of the exact text. */
function toThread(value: unknown): unknown {
  const text = exactTextOf(value)
  return text ? new Map([[value, text]]) : asStored(value)
}

/** The default export of a thread's module. */
export function inThread(
  queue: string,
  handler: JobHandler,
  { state, output }: QueueValues,
): JobHandler {
  const run: JobHandler = async (job, base) => {
    const { write } = job
    for (const [data, text] of job.data instanceof Map ? job.data : [])
      Object.assign(job, { data: withExactText(data, text) })
    if (output) Object.assign(job, { write: (value: unknown) => write(asStored(value)) })
    const context = state
      ? { ...base, state: stateOver(state, base.state), [runLink]: runOf(base) }
      : base
    return asStored(await handler(job, context))
  }
  return Object.assign(withSource(run, [handler]), { [threadLink]: queue })
}

function stateOver(values: Values, stored: JobContext['state']): JobContext['state'] {
  const read = (form: unknown): unknown => {
    if (form === undefined) return undefined
    const result = validateParsed(values.schema, fromStored(structuredClone(form)))
    return 'then' in result ? outputOf(result) : values.outputOf(result)
  }
  let current: { readonly value: unknown } | undefined
  return {
    get value() {
      current ??= { value: read(stored.value) }
      return current.value
    },
    set(value, options) {
      const form = values.copy(value)
      const next = { value: read(form) }
      stored.set(form, options)
      current = next
    },
    delete() {
      stored.delete()
      current = undefined
    },
  }
}

function asStored(value: unknown): unknown {
  try {
    return toStored(value)
  } catch {
    // It is a stored form already, or the other thread reports the field.
    return value
  }
}
