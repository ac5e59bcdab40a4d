// Generated code must behave exactly like the loop that it replaces.

import { execFileSync } from 'node:child_process'
import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import type { Codec } from './codec.ts'
import { compile, usesBeforeGenerating } from './compile.ts'
import { Fetch, Metadata, Produce } from './index.ts'
import { Reader } from './reader.ts'
import { randomMessage } from './testing/random-message.ts'
import { Writer } from './writer.ts'

function encoded(codec: Codec<unknown>, message: unknown) {
  const writer = new Writer()
  codec.write(writer, message)
  return new Uint8Array(Buffer.concat(writer.finish()))
}

function errorOf(codec: Codec<unknown>, bytes: Uint8Array) {
  try {
    codec.read(new Reader(bytes))
  } catch (error) {
    return String(error)
  }
  throw new Error('truncated bytes were decoded')
}

test.each([Produce, Fetch, Metadata])(
  'a $name codec with generated code behaves like a fresh one',
  schema => {
    const random = seededRandom(schema.name)
    for (const fields of [schema.request, schema.response]) {
      for (const version of schema.versions) {
        const newCodec = () => compile(fields, version, version >= schema.flexibleSince)
        const busy = newCodec()
        for (let i = 0; i < usesBeforeGenerating; i++) {
          const message = randomMessage(random, fields, version)
          const bytes = encoded(busy, message)
          expect(Buffer.compare(bytes, encoded(newCodec(), message))).toBe(0)
          const decoded = busy.read(new Reader(bytes))
          expect(Object.keys(decoded)).toEqual(Object.keys(fields))
          if (i % 10 === 9) expect(decoded).toEqual(message)
          const truncated = bytes.subarray(0, random.below(bytes.length))
          expect(errorOf(busy, truncated)).toBe(errorOf(newCodec(), truncated))
        }
      }
    }
  },
)

test('a codec keeps working where code generation is forbidden', () => {
  const url = (name: string) => new URL(name, import.meta.url)
  const program = `
    const { compile, usesBeforeGenerating } = await import('${url('compile.ts')}')
    const { int8 } = await import('${url('schema.ts')}')
    const { Reader } = await import('${url('reader.ts')}')
    const codec = compile({ a: int8() }, 0, false)
    let sum = 0
    for (let i = 0; i < 2 * usesBeforeGenerating; i++) {
      sum += codec.read(new Reader(Uint8Array.of(1))).a
    }
    process.stdout.write(String(sum))`
  const flags = ['--disallow-code-generation-from-strings', '--input-type=module']
  const printed = execFileSync(process.execPath, [...flags, '-e', program]).toString()
  expect(printed).toBe(String(2 * usesBeforeGenerating))
})
