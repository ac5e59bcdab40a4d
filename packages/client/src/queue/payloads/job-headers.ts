// The headers of a job, as its users give and see them.

import { Buffer } from 'node:buffer'
import { addedHeader, type ClaimedJob, type JobHeader } from '@klamm/protocol/jobs'
import { eventIdHeader } from '@klamm/protocol/subscriptions'
import { invalid } from '../../errors.ts'
import { formatKind, formatValue, mustBe } from '../../option-checks.ts'
import { loneSurrogate } from '../../serde/owned.ts'
import { maxHeaderBytes, maxHeaders, maxLabelLength } from '../common/limits.ts'
import type { JobOptions } from '../types/types.ts'

type Headers = Readonly<Record<string, string>>

export const noHeaders: Headers = Object.freeze({})

function isReserved(name: string): boolean {
  return name.startsWith('klamm.') || name.startsWith('__klamm.')
}

export function checkHeaders(headers: unknown): void {
  if (typeof headers !== 'object' || headers === null || Symbol.iterator in headers) {
    throw invalid(`headers must be a plain object of strings, got ${formatKind(headers)}`)
  }
  const entries = Object.entries(headers).filter(([, value]) => value !== undefined)
  let bytes = 0
  for (const [name, value] of entries) {
    if (name === '' || name.length > maxLabelLength || isReserved(name)) {
      throw mustBe(
        'the name of a header',
        `1 to ${maxLabelLength} characters that do not start with 'klamm.'`,
        name,
      )
    }
    if (typeof value !== 'string')
      throw invalid(`the header ${formatValue(name)} must be a string, got ${formatKind(value)}`)
    if (!value.isWellFormed()) throw invalid(`the header ${formatValue(name)} is ${loneSurrogate}`)
    bytes += Buffer.byteLength(name) + Buffer.byteLength(value)
  }
  if (entries.length <= maxHeaders && bytes <= maxHeaderBytes) return
  const limits = `${maxHeaders} headers with ${maxHeaderBytes} bytes`
  throw invalid(`a job may have ${limits} in all, got ${entries.length} with ${bytes} bytes`)
}

/** Undefined if there are none. */
export function encodedHeaders(headers: JobOptions['headers']): JobHeader[] | undefined {
  const encoded = Object.entries(headers ?? noHeaders).flatMap(([name, value]): JobHeader[] =>
    value === undefined ? [] : [[name, Buffer.from(value).toString('base64')]],
  )
  return encoded.length === 0 ? undefined : encoded
}

/** The field `headers` of a job, unless it has none. A string value is base64. */
export function headersField(
  all: Iterable<readonly [string, Uint8Array | string | null]> | undefined,
): { readonly headers: Headers } | undefined {
  const own = all && [...all].filter(([name]) => !isReserved(name))
  if (!own?.length) return undefined
  const textOf = (value: Uint8Array | string): string =>
    `${typeof value === 'string' ? Buffer.from(value, 'base64') : Buffer.from(value)}`
  return { headers: Object.fromEntries(own.map(([name, value]) => [name, textOf(value ?? '')])) }
}

/** When the job was added by its client's clock, if it was not sent straight to the store. */
export function addedAtIn(headers: readonly JobHeader[] | undefined): number | undefined {
  const value = headers?.findLast(([name]) => name === addedHeader)?.[1]
  return Number(Buffer.from(value ?? '', 'base64').toString()) || undefined
}

/** What the job of a subscription has beyond other jobs. */
export function eventFields({ headers, isLate }: ClaimedJob): object | undefined {
  const id = headers?.findLast(([name]) => name === eventIdHeader)?.[1]
  if (!id) return isLate && { isLate }
  return { eventId: Buffer.from(id, 'base64').toString(), isLate }
}
