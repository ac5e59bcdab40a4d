// Stores the error of a dead job for the job that has invoked it.

import type { ErrorFields } from '../errors/thrown.ts'

const [maxChildLength, childMessageLength] = [2_000, 500]

/** The error of a dead job, for its parent. It is short, because a parent may have 1,000. */
export function storeForParent(fields: ErrorFields): string {
  const textOf = (error: ErrorFields, keeps: KeyFilter): string =>
    JSON.stringify({ error: short(error, keeps), className: 'Error', isPartial: true })
  const none: KeyFilter = () => false
  for (const keeps of [() => true, (key: string) => key === 'details', none]) {
    const text = textOf(fields, keeps)
    if (text.length <= maxChildLength) return text
  }
  return textOf({ ...fields, properties: codeOf(fields), cause: undefined }, none)
}

type KeyFilter = (key: string) => boolean

function short(fields: ErrorFields, keepsObject: KeyFilter): ErrorFields {
  // Another build of the parent would not help with its child's schema.
  const { isFromSchema: _, ...properties } = fields.properties
  const objects = fields.objects?.filter(([key]) => keepsObject(key))
  return {
    ...fields,
    properties,
    objects: objects?.length ? objects : undefined,
    message: fields.message.slice(0, childMessageLength),
    frames: [],
    cause: typeof fields.cause === 'object' ? short(fields.cause, keepsObject) : fields.cause,
    errors: undefined,
  }
}

/** For a queue whose serializer protects the properties and causes of errors. */
export function withCodeOnly(fields: ErrorFields): ErrorFields {
  return { ...fields, properties: codeOf(fields), cause: undefined, errors: undefined }
}

function codeOf({ properties: { code } }: ErrorFields): ErrorFields['properties'] {
  return code === undefined ? {} : { code }
}
