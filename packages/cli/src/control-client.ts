// Calls the control API of a cluster, and turns its failures into messages and exit codes.

import { ConfigError, Deadline } from '@klamm/base/env'
import { nodeClock, systemCode } from '@klamm/base/node'
import { InvalidArgumentError } from 'commander'
import { Exit } from './exit-codes.ts'
import type { GlobalOptions } from './options.ts'
import { printStatus } from './output.ts'

export interface ControlFlags extends GlobalOptions {
  readonly controlUrl?: string
}

export async function callControl<Result>(
  flags: ControlFlags,
  method: 'GET' | 'POST' | 'DELETE',
  path: string,
  body?: object,
): Promise<Result> {
  const { origin, token } = accessOf(flags)
  using deadline = new Deadline(nodeClock, flags.timeout * 1_000, 'the request')
  const response = await fetch(`${origin}/v1${path}`, {
    method,
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
    redirect: 'manual',
    signal: deadline.signal,
  }).catch((error: Error) => {
    const isRefused = systemCode(error.cause) === 'ECONNREFUSED'
    const { message } = error.cause instanceof Error ? error.cause : error
    const reason = isRefused ? 'nothing listens there; is the cluster still running?' : message
    throw new ConfigError(`cannot reach the control API at ${origin}: ${reason}`, { cause: error })
  })
  const result: unknown = await response.json().catch(() => undefined)
  if (response.ok && result !== undefined) return result as Result
  const { code, message } = Object(Object(result).error) as Record<string, unknown>
  if (typeof message !== 'string') {
    throw new ConfigError(`${origin} is not a control API: it answered ${response.status}`)
  }
  if (code === 'TOKEN_REQUIRED') throw new ConfigError(`${origin} refuses KLAMM_CONTROL_TOKEN`)
  printStatus(`klamm: ${message}`)
  throw new Exit(
    code === 'NOT_FOUND' ? 'notFound' : code === 'INVALID_REQUEST' ? 'usage' : 'failed',
  )
}

function accessOf({ controlUrl }: ControlFlags): { origin: string; token: string } {
  const token = process.env.KLAMM_CONTROL_TOKEN
  if (!controlUrl || !token) {
    throw new InvalidArgumentError(
      `${controlUrl ? 'KLAMM_CONTROL_TOKEN' : 'KLAMM_CONTROL_URL'} is not set: run this under ` +
        '`klamm test`, or export the variables that `klamm up --control` prints',
    )
  }
  if (!/^https?:\/\//.test(controlUrl) || !URL.canParse(controlUrl)) {
    const example = 'http://127.0.0.1:9481'
    throw new InvalidArgumentError(
      `the control URL must be such as ${example}, got '${controlUrl}'`,
    )
  }
  // fetch would quote a token that does not fit into a header.
  if (/[^!-~]/.test(token)) {
    throw new InvalidArgumentError('KLAMM_CONTROL_TOKEN must be ASCII without spaces')
  }
  return { origin: new URL(controlUrl).origin, token }
}
