// Shortens an error for the stored format of jobs that are not exact.

import type { ErrorFields } from '../errors/thrown.ts'

const shortMessageLength = 1_000

export function shortened(fields: ErrorFields): string {
  return JSON.stringify({ error: withCodeOnly(fields), className: 'Error', isPartial: true })
}

/** Without its causes and its other properties. */
export function withCodeOnly(fields: ErrorFields): ErrorFields {
  const { code } = fields.properties
  return {
    ...fields,
    message: fields.message.slice(0, shortMessageLength),
    frames: [],
    properties: code === undefined ? {} : { code },
    cause: undefined,
    errors: undefined,
  }
}
