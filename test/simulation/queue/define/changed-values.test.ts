// Values that JSON would change or refuse: those of other producers, instances, and output.

import { Buffer } from 'node:buffer'
import type { Serde } from '@klamm/client'
import { defineQueue, defineTopic, type ExactSteps, typed } from '@klamm/client/queue'
import { readOutput } from 'klamm/browser'
import pg from 'pg'
import { expect, expectTypeOf, test, vi } from 'vitest'
import { z } from 'zod'
import { z as z3 } from 'zod/v3'
import { exactTextOf, jsonData } from '../../../../packages/client/src/define/serdes.ts'
import { inThread, threadLinkOf } from '../../../../packages/client/src/define/threads.ts'
import { Values } from '../../../../packages/client/src/define/values.ts'
import { onStore } from '../world.ts'

const id = 1524831183200260091n
const at = z.coerce.date().parse(0)

class Decimal {
  toJSON(): string {
    return '1.50'
  }
}
class Dto {
  to = 'ada'
}
class Entity {
  at = at
  price = new Decimal()
  save(): void {}
}

test(
  'the 64-bit id of a foreign event is exact',
  onStore(async (client, world) => {
    const placed = z.object({ a: z.coerce.bigint(), b: z.bigint() }).refine(async () => true)
    const orders = defineTopic('orders', { client, events: { placed }, defaultEvent: 'placed' })
    const seen: unknown[] = []
    await orders.subscribe('s', event => void seen.push(event.data))
    const messages = [id, 1].map(n => ({ key: 'k', value: `{"a":${n},"b":${n}}` }))
    await client.producer().send({ topic: 'orders', messages })
    await world.clock.sleep(3_000)
    expect(seen).toEqual([
      { a: id, b: id },
      { a: 1n, b: 1n },
    ])
  }),
)

test('long numbers survive the copy to a thread', async () => {
  const link = threadLinkOf({ name: 'q', defined: { options: {}, hasState: false } }, [])
  const data = jsonData.deserialize(Buffer.from(`[${id}]`), { topic: 'q', field: 'value' })
  const handler = inThread('q', job => exactTextOf(job.data), {
    state: undefined,
    output: undefined,
  })
  const job = structuredClone({ data: link.toThread(data) })
  expect(await handler(job as never, {} as never)).toBe(`[${id}]`)
})

test(
  'the serializer of a topic gets only its events, once it is prepared',
  onStore(async (client, world) => {
    const ready = new Set<string>()
    const prepare = (what: string) =>
      ready.has(what) ? undefined : world.clock.sleep(500).then(() => void ready.add(what))
    const serializer: Serde<Set<string>> = {
      prepareSerialize: ({ topic }) => prepare(`write ${topic}`),
      prepareDeserialize: (_, { topic }) => prepare(`read ${topic}`),
      serialize: names => Buffer.from(`\0${[...names]}`, 'latin1'),
      deserialize: bytes => new Set(Buffer.from(bytes).toString('latin1', 1).split(',')),
    }
    const options = { client, events: { named: z.set(z.string()).nullable() } }
    const [users, plain] = [
      defineTopic('users', { ...options, serializer }),
      defineTopic('users', options),
    ]
    const [values, seen] = [[new Set(['é']), null, new Set(['a', 'b'])], [] as unknown[]]
    await plain.subscribe('plain', () => {})
    await users.subscribe(
      's',
      async ({ data }, { step }) => {
        if (await step.run('note', () => seen.push(data) === 3)) throw new Error('last')
      },
      { attempts: 1 },
    )
    await Promise.all(values.map(value => users.publish('named', value, { key: 'k' })))
    await world.clock.sleep(5_000)
    expect(seen).toEqual(values)
    expect([...ready]).toEqual(['write users', 'read users'])
    expect(await users.subscription('s').deadLetters.list()).toMatchObject([{ data: values[2] }])
    expect((await plain.subscription('plain').deadLetters.list())[0]?.error).toContain('registry')
  }),
)

test(
  'instances are stored as plain data, and each step gets its context',
  onStore(async client => {
    const data = z.object({ to: z.string(), n: z.number().default(1) })
    const mail = defineQueue('mail', { client, jobs: { send: { data } } })
    const result = Object.assign(new pg.Result('', pg.types), {
      rows: [{ at }],
      _parsers: [String],
    })
    const seen: unknown[] = []
    await mail.worker(async (job, { step }) => {
      const { rows } = await step.run('query', () => result)
      seen.push([job.data, rows, await step.run('find', () => new Entity())])
      await step.sleep('nap', '5s')
      return await step.run('wrapped', (...args) => args[0].attempt)
    })
    expect(await (await mail.add('send', new Dto())).waitUntilFinished()).toBe(1)
    const run = [{ to: 'ada', n: 1 }, [{ at }], { at, price: '1.50' }]
    expect(seen).toStrictEqual([run, run])
  }),
)

test('an instance is refused if its reader could miss its methods', () => {
  expect(new Values('a').store(new Dto())).toStrictEqual({ to: 'ada' })
  expect(() => new Values('a').store(new Entity())).toThrow('an instance of Entity')
  expect(() => new Values('a', z.instanceof(Entity)).store(new Entity())).toThrow('is invalid')
})

test('the type of a step shows what is stored', () => {
  interface Tree {
    at: Date
    kids: Tree[]
    more: Record<string, unknown>
    pair: [1, Set<Buffer>]
  }
  type Stored = { at: Date; price: string }
  expectTypeOf(
    async <T>(step: ExactSteps, work: () => Promise<T>, use: (value: T) => void, tree: Tree) => {
      const entity = await step.run('a', () => new Entity(), { undo: each => each?.price.length })
      expectTypeOf(entity).toEqualTypeOf<Stored>()
      const list = await step.run('a', async _ => [new Entity()])
      expectTypeOf(list).toEqualTypeOf<Stored[]>()
      const same = await step.run('a', _ => tree)
      expectTypeOf(same).toEqualTypeOf<Tree>()
      const any = await step.run('a', () => JSON.parse(''))
      expectTypeOf(any).toBeAny()
      use(await step.run('a', work))
      use(await step.run('a', _ => work(), { undo: each => each && use(each) }))
      const literal: { is: 'a'; pair: [1, 2] } = await step.run('a', async () => ({
        is: 'a',
        pair: [1, 2],
      }))
      const wrap = <U>(each: () => Promise<U>): Promise<U> => step.run('a', each)
      return [
        literal,
        wrap,
        { run: async (_: string, f: (context: never) => never) => f(0 as never) } as ExactSteps,
      ]
    },
  ).toBeFunction()
})

test.for([z, z3 as unknown as typeof z])('a check beside defaults runs once (%#)', async zod => {
  const [ofField, ofAll] = [vi.fn(async () => true), vi.fn(async () => true)]
  const n = zod.number().default(1)
  const fields = {
    to: zod.string().refine(ofField),
    a: n,
    b: n.transform(each => each + 1),
    items: zod.array(zod.object({ n })),
  }
  const stored = await new Values('a', zod.object(fields).refine(ofAll)).store({
    to: '',
    items: [{}],
  })
  expect(stored).toEqual({ to: '', a: 1, items: [{ n: 1 }] })
  expect([ofField.mock.calls.length, ofAll.mock.calls.length]).toEqual([1, 1])
})

test.for([
  [{}, at.toJSON()],
  [{ output: typed<unknown>() }, at],
] as const)('readOutput gets the values that were written (%#)', async ([options, date]) => {
  const values = [new Set([1]), id, { a: new Map([[at, Uint8Array.of(1)]]) }, null]
  let text = ''
  await onStore(async client => {
    const chat = defineQueue('chat', { client, jobs: { ask: {} }, ...(options as object) })
    await chat.worker(async job => {
      for (const value of [...values, at]) await job.write(value)
    })
    text = await (await chat.outputResponse((await chat.add('ask')).id, { headers: {} })).text()
  })()
  const fetch = async () => new Response(text, { headers: { 'content-type': 'text/event-stream' } })
  expect(await readOutput('/', { fetch })).toEqual({
    state: 'completed',
    values: [...values, date],
  })
})
