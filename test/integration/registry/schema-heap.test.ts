// This is not a unit test, because those run with V8 flags (scripts/computing-flags.ts) that apply
// to every thread, and make the heap that a schema needs larger and different in each run.

import { nodeClock } from '@klamm/base/node'
import { expect, test } from 'vitest'
import { minMemoryBytes } from '../../../packages/broker/src/config/memory-limits.ts'
import type { SchemaType } from '../../../packages/broker/src/schema-registry/core/types.ts'
import { SchemaThread } from '../../../packages/broker/src/schema-registry/schema-thread.ts'

const parse = (schema: string, schemaType: SchemaType = 'AVRO') => {
  const source = { schemaType, schema, references: [] }
  return { kind: 'parse', source, references: [], normalize: false } as const
}

/** A busy machine must not reach the time limit of a task. */
const patientClock = Object.create(nodeClock, {
  setTimer: { value: (ms: number, run: () => void) => nodeClock.setTimer(100 * ms, run) },
})

test('the smallest heap holds every format and a schema of the largest size', async () => {
  await using thread = new SchemaThread(patientClock, minMemoryBytes)
  const names = Array.from({ length: 15_000 }, (_, i) => `field_${i}`)
  const fields = names.map(name => ({ name, type: ['null', 'string'], default: null }))
  const properties = Object.fromEntries(names.map(name => [name, { type: 'string' }]))
  const members = names.slice(0, 9).map((name, i) => `int32 ${name} = ${i + 1};`)
  const messages = names.slice(0, 1_900).map(name => `message M${name} { ${members.join(' ')} }`)
  for (const task of [
    parse(`syntax = "proto3"; ${messages.join(' ')}`, 'PROTOBUF'),
    parse(JSON.stringify({ type: 'record', name: 'A', fields })),
    parse(JSON.stringify({ type: 'object', properties }), 'JSON'),
  ]) {
    expect(await thread.run(task)).not.toHaveProperty('problem')
  }
})
