// The Avro format.

import { Comparison } from '../comparison.ts'
import type { SchemaFormat } from '../format.ts'
import { withinLength } from '../references.ts'
import { compareAvro } from './compare.ts'
import { decodeAvro } from './decode.ts'
import { encodeAvro } from './encode.ts'
import { parseAvro } from './parse.ts'
import { printAvro } from './print.ts'

export const avro: SchemaFormat = {
  parse(source, { normalize }) {
    const text = withinLength(printAvro(parseAvro(source), normalize))
    return { text, identity: text }
  },
  problems(reader, writer, options) {
    const comparison = new Comparison(options)
    return comparison.run(() =>
      compareAvro(comparison, parseAvro(reader).root, parseAvro(writer).root),
    )
  },
  formatted(source, format) {
    if (format !== 'resolved') return source.schema
    return printAvro({ root: parseAvro(source).root, imported: new Set() }, false)
  },
  codec(source, { reader } = {}) {
    const { root } = parseAvro(source)
    const wanted = reader === undefined ? root : parseAvro(reader).root
    return {
      encode: value => encodeAvro(root, value),
      decode: payload => decodeAvro(wanted, root, payload),
    }
  },
}
