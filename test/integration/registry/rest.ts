// Calls a schema registry's REST API without a client library, and builds schemas for tests.

export interface Answer {
  readonly status: number
  // biome-ignore lint/suspicious/noExplicitAny: tests read whatever the API returns
  readonly body: any
}

export type Rest = (line: string, body?: unknown) => Promise<Answer>

/** The returned function takes a line such as `GET /subjects`. `login` is `user:password`. */
export function restAt(url: string, login?: string): Rest {
  return async (line, body) => {
    const [method = '', path = ''] = line.split(' ')
    const response = await fetch(url + path, {
      method,
      headers: {
        'content-type': 'application/vnd.schemaregistry.v1+json',
        ...(login && { authorization: `Basic ${btoa(login)}` }),
      },
      ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    })
    return { status: response.status, body: await response.json() }
  }
}

/** The `error_code` of a refusal, or 200. */
export function codeOf({ status, body }: Answer): number {
  return status === 200 ? status : body.error_code
}

/** The body that registers an Avro record. A field whose name ends in `?` has a default. */
export function record(name: string, ...fields: readonly string[]): { schema: string } {
  const fieldOf = (field: string) => {
    const base = { name: field.replace('?', ''), type: 'int' }
    return field.endsWith('?') ? { ...base, default: 0 } : base
  }
  return { schema: JSON.stringify({ type: 'record', name, fields: fields.map(fieldOf) }) }
}

/** A payload that starts with a schema id. */
export function framed(id: number): Buffer {
  const bytes = Buffer.alloc(6)
  bytes.writeInt32BE(id, 1)
  return bytes
}
