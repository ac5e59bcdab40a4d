// Reads the body of a request, up to a limit.

import { Buffer } from 'node:buffer'
import type { Context } from 'hono'
import { ApiError } from './errors.ts'

/**
 * The maximum size of a request body. It is more than enough for a hex-encoded record of Kafka's
 * default maximum size.
 */
export const maxBodyBytes = 4 * 1024 * 1024

export async function readBody(c: Pick<Context, 'req'>, maxBytes = maxBodyBytes): Promise<string> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  // Use `preventCancel`, because cancelling the stream of an oversized body would close the
  // connection before the error response is sent.
  for await (const chunk of c.req.raw.body?.values({ preventCancel: true }) ?? []) {
    bytes += chunk.length
    if (bytes > maxBytes) {
      throw new ApiError('BODY_TOO_LARGE', `the request body must be at most ${maxBytes} bytes`)
    }
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}

export function parseJson(text: string, what: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    // Omit the parser's error message: it quotes the input, which may contain a password.
    throw new ApiError('INVALID_REQUEST', `${what} must be valid JSON`)
  }
}
