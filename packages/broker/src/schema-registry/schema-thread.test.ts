import type { Clock } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { afterAll, expect, test } from 'vitest'
import { minMemoryBytes } from '../config/memory-limits.ts'
import type { SchemaType } from './core/types.ts'
import { fingerprintPrefix } from './schema-codec.ts'
import { runSchemaTask } from './schema-tasks.ts'
import { SchemaThread } from './schema-thread.ts'

const parse = (schema: string, schemaType: SchemaType = 'AVRO') => {
  const source = { schemaType, schema, references: [] }
  return { kind: 'parse', source, references: [], normalize: false } as const
}

/** Whether the time limit of a task ends as soon as the task has been sent. */
let isImpatient = false
const clock: Clock = Object.create(nodeClock, {
  setTimer: {
    value(ms: number, run: () => void) {
      if (isImpatient)
        void Promise.resolve()
          .then(() => undefined)
          .then(run)
      return nodeClock.setTimer(100 * ms, run)
    },
  },
})
const thread = new SchemaThread(clock, minMemoryBytes)
afterAll(() => thread[Symbol.asyncDispose]())

test('a task that takes too long may be tried again, and the next one runs', async () => {
  isImpatient = true
  await expect(thread.run(parse('"int"'))).rejects.toMatchObject({ reason: 'timedOut' })
  isImpatient = false
  expect(await thread.run(parse('"int"'))).toMatchObject({ result: { text: '"int"' } })
})

test('a task whose request has ended does not run', async () => {
  await expect(thread.run(parse('"int"'), AbortSignal.abort('late'))).rejects.toBe('late')
})

// Fingerprints are stored. If these change, `fingerprintPrefix` must change with them.
test('fingerprints stay the same', async () => {
  const tasks = [
    parse(
      '{"type":"record","name":"A","doc":"d","fields":[{"name":"a","type":"int","default":1}]}',
    ),
    parse('{"type":"object","properties":{"b":{"type":"string"},"a":{}},"required":["b"]}', 'JSON'),
    parse('syntax = "proto3"; package p; message A { map<string, int32> a = 1; }', 'PROTOBUF'),
  ]
  const outcomes = await Promise.all(tasks.map(task => runSchemaTask(task)))
  const digests = outcomes.map(each => ('result' in each ? each.result.digest : each.problem))
  expect([fingerprintPrefix, ...digests]).toMatchInlineSnapshot(`
    [
      "1:",
      "cFXk5TznkNMx1VgAD67eQ7MdlyqeVhSu45C8zuC4eVc",
      "R3c5YJMYCQiwrys4tooEAdmbOa6lIAb7y87otu8K9P0",
      "xwHn41wZBhQ9VcSoZnlR7QvvqPwZkwCN7FwbNfAZmMc",
    ]
  `)
})
