import { execFileSync } from 'node:child_process'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { formatOf, InvalidData, InvalidSchema, schemaTypes } from './index.ts'
import { examples } from './testing/examples.ts'
import { type Pick, pickOf } from './testing/pairs.ts'
import { sourceOf } from './testing/sources.ts'

const all = seeds(200, 0)
const timeout = 60_000 + 100 * all.length

test('no format generates code', { timeout }, () => {
  const program = `
    import { deepEqual } from 'node:assert'
    import { formatOf } from ${JSON.stringify(new URL('index.ts', import.meta.url))}
    for (const [schemaType, { schema, value }] of Object.entries(${JSON.stringify(examples)})) {
      const format = await formatOf(schemaType)
      const source = { schemaType, schema, references: [] }
      const serialized = format.formatted(source, 'serialized')
      format.parse({ ...source, schema: serialized }, { normalize: true })
      deepEqual(format.problems(source, source, { policy: 'STRICT' }), [])
      const { encode, decode } = format.codec(source)
      deepEqual(decode(encode(value)), value)
      console.log(schemaType)
    }`
  const flags = ['--disallow-code-generation-from-strings', '--input-type=module']
  const output = execFileSync(process.execPath, flags, { input: program, encoding: 'utf8' })
  expect(output.trim().split('\n')).toEqual(schemaTypes)
})

/** Replaces one token with another of the text, or with one that often causes trouble. */
function mutatedText(text: string, pick: Pick): string {
  const tokens = text.match(/"[^"]*"|[\w.]+|\S/g)!
  const odd = ['', '"__proto__"', '__proto__', '{"toString":1}', '[]', 'null', '-1', '99999999999']
  return tokens
    .with(pick('at', [...tokens.keys()]), pick('to', pick('from', [tokens, odd])))
    .join(' ')
}

function mutatedBytes(bytes: Uint8Array, pick: Pick): Buffer {
  const byte = pick('to', [0, 1, 2, 8, 10, 11, 12, 18, 65, 127, 128, 255])
  return Buffer.from(bytes.with(pick('at', [...bytes.keys()]), byte))
}

test.each(schemaTypes)(
  'damaged %s schemas and payloads get our own errors',
  { timeout },
  async type => {
    const format = await formatOf(type)
    const { schema, value } = examples[type]
    const source = sourceOf(type, schema)
    const codec = format.codec(source)
    const descriptor = Buffer.from(format.formatted(source, 'serialized'), 'base64')
    let refusals = 0
    const attempt = <T>(what: string, run: () => T): T | undefined => {
      try {
        return run()
      } catch (error) {
        const isOurs = error instanceof InvalidSchema || error instanceof InvalidData
        if (!isOurs) throw new Error(what, { cause: error })
        refusals += 1
        return undefined
      }
    }
    for (const seed of all) {
      const pick = pickOf(seed)
      attempt(`seed ${seed}`, () => codec.decode(mutatedBytes(codec.encode(value), pick)))
      const isBinary = type === 'PROTOBUF' && seed % 2 === 0
      const text = isBinary
        ? mutatedBytes(descriptor, pick).toString('base64')
        : mutatedText(schema, pick)
      const what = `seed ${seed}: ${text}`
      const parsed = attempt(what, () => format.parse(sourceOf(type, text), { normalize: false }))
      if (parsed === undefined) continue
      const stored = sourceOf(type, parsed.text)
      expect(format.parse(stored, { normalize: false }), what).toEqual(parsed)
      format.problems(stored, source, { policy: 'STRICT' })
      format.problems(source, stored, { policy: 'LENIENT' })
      attempt(what, () => format.codec(stored).encode(value))
      attempt(what, () => format.codec(source, { reader: stored }).decode(codec.encode(value)))
    }
    // One seed is a replay, and need not have everything.
    if (all.length === 1) return
    expect(refusals).toBeGreaterThan(all.length / 2)
  },
)
