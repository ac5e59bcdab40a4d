// Stores the error of a dead job for the job that has invoked it.

import type { ErrorFields } from '../errors/thrown.ts'

const [maxChildLength, childMessageLength] = [2_000, 500]

/** The error of a dead job, for its parent. It is short, because a parent may have 1,000. */
export function storeForParent(fields: ErrorFields): string {
  // Another build of the parent would not help with its child's schema.
  const short = ({
    properties: { isFromSchema: _, ...properties },
    ...each
  }: ErrorFields): ErrorFields => ({
    ...each,
    properties,
    message: each.message.slice(0, childMessageLength),
    frames: [],
    cause: typeof each.cause === 'object' ? short(each.cause) : each.cause,
    errors: undefined,
  })
  const textOf = (error: ErrorFields): string =>
    JSON.stringify({ error, className: 'Error', isPartial: true })
  const text = textOf(short(fields))
  if (text.length <= maxChildLength) return text
  return textOf(short({ ...fields, properties: codeOf(fields), cause: undefined }))
}

export function codeOf({ properties: { code } }: ErrorFields): ErrorFields['properties'] {
  return code === undefined ? {} : { code }
}
