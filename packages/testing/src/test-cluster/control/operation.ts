// An operation of the control API. Its route, the validation of its body and its part of the
// OpenAPI document all come from this one description.

import { z } from 'zod'
import { defaultWaitMs, maxWaitMs } from './limits.ts'
import type { Controlled, Session } from './session.ts'

export interface Call extends Controlled {
  readonly session: Session
  /** The `{id}` of the path; NaN if the path has none. */
  readonly id: number
  /** Aborts when the caller goes away. */
  readonly signal: AbortSignal
}

export interface Operation<
  Body extends z.ZodType = z.ZodType,
  Result extends z.ZodType = z.ZodType,
> {
  /** OpenAPI's `operationId`, after which generated clients name their methods. */
  readonly name: string
  readonly method: 'get' | 'post' | 'delete'
  /** Below `/v1`. */
  readonly path: string
  readonly summary: string
  readonly body: Body
  /** What the OpenAPI document says of a body that `run` validates itself. */
  readonly documentedBody?: z.ZodType
  readonly result: Result
  /** A wait has its own timeout, stops at `Call.signal`, and counts toward `maxWaits`. */
  readonly isWait?: true
  run(call: Call, body: z.output<Body>): z.input<Result> | Promise<z.input<Result>>
}

/** Infers the types of `run` from the schemas. */
export function operation<Body extends z.ZodType, Result extends z.ZodType>(
  described: Operation<Body, Result>,
): Operation {
  return described
}

/** An operation that returns `{}`. */
export function action<Body extends z.ZodType>(
  described: Omit<Operation<Body>, 'result' | 'run'> & {
    run(call: Call, body: z.output<Body>): unknown
  },
): Operation {
  return operation({
    ...described,
    result: nothing,
    async run(call, body) {
      await described.run(call, body)
      return {}
    },
  })
}

/** The body or result of an operation that has none. */
export const nothing = z.strictObject({})

export const name = z.string().min(1)

export const timeoutMs = z
  .int()
  .min(1)
  .max(maxWaitMs)
  .default(defaultWaitMs)
  .describe('After this time the wait fails with TIMEOUT, and says how far it got.')
