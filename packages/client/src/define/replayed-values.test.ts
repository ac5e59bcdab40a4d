import type { StandardSchemaV1 } from '@standard-schema/spec'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { z } from 'zod'
import type { KeptValidation, RunLink, Validations } from '../queue/definitions/definitions.ts'
import { readInRun } from './replayed-values.ts'
import { Values } from './values.ts'

function jobWith(data: unknown) {
  const stored: KeptValidation[] = []
  const validations: Validations = {
    stored,
    add: make => stored.push(make()),
    save: async () => {},
  }
  const run = async (schema: StandardSchemaV1) =>
    readInRun(new Values('the data', schema), data, { validations } as RunLink)
  return { stored, run }
}

let now = 0
function verify(token: string): string {
  if (now > 0) throw new Error('expired')
  return token
}

test.each([
  ['rejects its promise', z.string().transform(verify)],
  ['throws', v.pipe(v.string(), v.transform(verify))],
  ['fails a custom check', v.custom(() => now === 0, 'expired')],
])('only a job that has started goes on if its schema %s', async (_, schema) => {
  now = 0
  const job = jobWith('token')
  await job.run(schema)
  now = 1
  expect(await job.run(schema)).toBe('token')
  await expect(jobWith('token').run(schema)).rejects.toThrow('expired')
})

test('a transformed default from the clock stays, until a deploy changes its type', async () => {
  const time = z.number().default(() => now)
  const at = time.transform(ms => new Date(ms))
  const job = jobWith({})
  for (now = 0; now < 3; now++) expect(await job.run(z.object({ at }))).toEqual({ at: new Date(0) })
  expect(job.stored).toHaveLength(1)
  expect(await job.run(z.object({ at, more: time }))).toEqual({ at: new Date(0), more: 3 })
  expect(await job.run(z.object({ at: time }))).toEqual({ at: 3 })
})
