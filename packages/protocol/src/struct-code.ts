// Generates the code that reads and writes the untagged fields of a frequently used struct. A loop
// over field names forces V8 to look up every property dynamically, whereas the generated code
// accesses each property by a constant name. The generated source contains only the field names of
// a schema, never received data.

import type { Codec } from './codec.ts'
import type { Reader } from './reader.ts'
import type { Writer } from './writer.ts'

export type Struct = Record<string, unknown>

export interface StructFields {
  readonly names: readonly string[]
  /** Indexed like `names`. Undefined for fields that are tagged or absent from this version. */
  readonly codecs: readonly (Codec<unknown> | undefined)[]
  readonly defaults: Struct
  /** Returns the error to throw if reading the field with this index threw `error`. */
  readonly errorOf: (error: unknown, index: number) => unknown
}

export interface StructCode {
  read(reader: Reader): Struct
  write(writer: Writer, struct: Struct): void
}

/** Returns undefined if the JavaScript runtime forbids code generation. */
export function generateStructCode(fields: StructFields): StructCode | undefined {
  const constants: string[] = []
  const reads: string[] = []
  const writes: string[] = []
  for (const [i, name] of fields.names.entries()) {
    const key = JSON.stringify(name)
    if (fields.codecs[i] === undefined) {
      constants.push(`const d${i} = defaults[${key}]`)
      reads.push(`${key}: d${i}`)
      continue
    }
    constants.push(`const c${i} = codecs[${i}]`)
    reads.push(`${key}: (i = ${i}, c${i}.read(reader))`)
    writes.push(`c${i}.write(writer, struct[${key}])`)
  }
  const source = `${constants.join(';')}; return {
    read(reader) {
      let i = 0
      try { return { ${reads.join(',')} } } catch (error) { throw errorOf(error, i) }
    },
    write(writer, struct) { ${writes.join(';')} },
  }`
  try {
    return new Function('{ codecs, defaults, errorOf }', source)(fields)
  } catch (error) {
    if (error instanceof EvalError) return undefined
    throw error
  }
}
