// Builds responses from only the fields that a test cares about. All other fields get defaults.

import type { ApiSchema, ResponseOf } from '@klamm/protocol'

type Fields = ApiSchema['response']
type Wire = Fields[string]['wire']

export function responseWith<S extends ApiSchema>(schema: S, told: object): ResponseOf<S> {
  return filled(schema.response, told) as ResponseOf<S>
}

function filled(fields: Fields, told: object): object {
  const given = new Map(Object.entries(told))
  return Object.fromEntries(
    Object.entries(fields).map(([name, field]) => {
      const value = given.get(name)
      return [name, value === undefined ? field.default : completed(field.wire, value)]
    }),
  )
}

function completed(wire: Wire, value: unknown): unknown {
  if (wire.kind === 'struct' && typeof value === 'object' && value !== null) {
    return filled(wire.fields, value)
  }
  if (wire.kind !== 'array' || !Array.isArray(value)) return value
  return value.map((each: unknown) => completed(wire.element, each))
}
