import { Buffer } from 'node:buffer'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { temporaryDirectory } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { type DefinedContext, defineQueue, defineTopic } from '@klamm/client/queue'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { z } from 'zod'
import {
  checkDeploy,
  type DeployBuild,
  saveDeploySample,
  startTestCluster,
  type TestCluster,
} from '../../../packages/testing/src/test-cluster/index.ts'

let cluster: TestCluster
let kafka: Kafka
beforeAll(async () => {
  cluster = await startTestCluster()
  kafka = cluster.client()
})
afterAll(() => cluster.close())

type Handler = (job: { log(text: string): unknown }, context: DefinedContext) => unknown
const data = z.object({ to: z.string() })
const define = (name: string, options: object = {}, job: object = {}) =>
  defineQueue(name, { client: kafka, jobs: { a: { data, ...job } }, ...options })
const effect = vi.fn(() => ({ at: new Date(0) }))
const charging =
  (name: string): Handler =>
  async (job, { step }) => {
    const { at } = await step.run(name, effect, { undo: effect })
    await job.log(Object(at).toISOString())
    await step.sleep('delivery', '30d')
  }

async function sleeping(queue: ReturnType<typeof define>, handler = charging('charge'), count = 1) {
  const worker = await queue.worker(handler as never)
  for (let i = 0; i < count; i++) await queue.add('a', { to: 'Zoë' }, { jobId: `é${i}` })
  await cluster.waitForIdle(queue)
  await worker.close()
  effect.mockClear()
  return queue
}

/** The tests share a cluster, so each ignores the queues of the others. */
const here = () => ({ against: kafka, otherQueues: [/./] })

async function linesOf(entry: DeployBuild[number], options: object = {}): Promise<string> {
  const { text } = await checkDeploy([entry], { ...here(), allow: () => true, ...options })
  return text
    .split('\n')
    .flatMap(line => /^\S+ {2}(.*)/.exec(line)?.[1] ?? [])
    .join('\n')
}

test('a renamed step fails the check, also in a job that is being undone, and nothing changes', async () => {
  const queue = await sleeping(define('rename'), undefined, 2)
  await queue.cancel('é1')
  const before = [await queue.getJob('é0'), await queue.getJob('é1')]
  expect(await checkDeploy([[queue, charging('charge')]], here())).toMatchObject({
    jobs: 2,
  })
  const error = await checkDeploy([[queue, charging('pay')]], here()).catch(error => error)
  expect(error.message).toMatch(/rename {2}held \(2\): .*"charge"/)
  expect(error.report.findings.at(-1).ids.sort()).toEqual(['é0', 'é1'])
  expect(effect).not.toHaveBeenCalled()
  expect([await queue.getJob('é0'), await queue.getJob('é1')]).toEqual(before)
})

test('handlers that throw, hang or cannot be replayed are findings', async () => {
  const queue = await sleeping(define('odd'))
  const same = charging('charge')
  const after =
    (first: Handler): Handler =>
    async (job, context) => {
      await first(job, context)
      await same(job, context)
    }
  const logging = after((_, context) => Object(context).log())
  expect(await linesOf([queue, logging])).toMatch(/^held.*TypeError/)
  expect(await linesOf([queue, logging, { context: { log() {} } }])).toBe('')
  const cleanup = vi.fn()
  const hanging = after((_, { onRunEnd }) => new Promise(() => onRunEnd(cleanup)))
  expect(await linesOf([queue, hanging], { timeout: 50 })).toMatch(/^unchecked.*hangs/)
  expect(cleanup).toHaveBeenCalledOnce()
  expect(await linesOf([queue, same, { batch: true }])).toMatch(/^held.*batch/)
  for (const module of ['./module.js', queue.threadHandler(same as never)])
    expect(await linesOf([queue, module])).toMatch(/^unchecked.*thread/)
  const adding = after((_, { step }) => step.run('new', effect))
  expect(await linesOf([queue, adding])).toMatch(/^held.*new step "new"/)
  const patched = after((job, context) => Object(context.step).patched('p') && adding(job, context))
  expect(await linesOf([queue, patched])).toBe('')
  expect(await linesOf([define('odd', {}, { data: data.refine(() => false) }), same])).toMatch(
    /^unchecked/,
  )
  expect(await linesOf([define('odd', {}, { data: z.number() }), same])).toMatch(/^held/)
  expect(effect).not.toHaveBeenCalled()
})

test("the wait for a catch's step does not count as hanging", async () => {
  const queue = define('caught', { backoff: { type: 'fixed', delay: 0 } })
  const flaky = vi.fn().mockRejectedValueOnce(new Error('flaky'))
  const parallel: Handler = async (_, { step }) => {
    await step.run('quick', () => setTimeout(200))
    await step.run('next', effect)
  }
  const handler: Handler = async (job, context) => {
    const { step } = context
    const charge = step.run('flaky', flaky).catch(async error => {
      await step.run('notify', () => setTimeout(400))
      throw error
    })
    await Promise.all([charge, parallel(job, context)])
    await step.sleep('delivery', '30d')
  }
  await sleeping(queue, handler)
  await expect.poll(() => flaky).toHaveBeenCalledTimes(2)
  expect(await linesOf([queue, handler], { timeout: 500 })).toBe('')
})

test('code between steps gets no client from a definition', async () => {
  const queue = await sleeping(define('writes'))
  const client = vi.fn(() => kafka)
  const [other, topic] = [
    define('other', { client }),
    defineTopic('t', { client, events: { data } }),
  ]
  const value = { to: '' }
  for (const call of [
    () => void other.add('a', value),
    () => void other.jobs.a.add(value),
    () => void topic.publish('data', value),
    () => other.drain(),
    () => topic.open(),
  ])
    expect(await linesOf([queue, call])).toMatch(/^unchecked.*between steps/)
  expect(client).not.toHaveBeenCalled()
  expect(await other.add('a', value)).toHaveProperty('id')
})

test("a serializer, a child's result and a received signal are read as a worker reads them", async () => {
  const serializer = {
    serialize: (value: unknown) => Buffer.from(JSON.stringify(value)).reverse(),
    deserialize: (bytes: Uint8Array) => JSON.parse(`${Buffer.from(bytes).reverse()}`),
  }
  const child = define('child', { serializer }, { result: z.string() })
  await child.worker(() => 'label')
  const build = (paid: z.ZodType) => define('secret', { serializer }, { signals: { paid } })
  const handler: Handler = async (_, { step }) => {
    expect(await step.invoke('child', child.jobs.a, { to: '' })).toBe('label')
    await Object(step).waitForEvent('paid')
    await step.run('ship', effect, { undo: effect })
  }
  const queue = build(z.number())
  const worker = await queue.worker(handler as never)
  const { id } = await queue.add('a', { to: '' })
  await expect.poll(async () => (await queue.getJob(id))?.waitsFor?.[0]?.name).toBe('paid')
  await worker.close()
  await Object(queue).signal(id, 'paid', 1)
  expect(await linesOf([queue, handler])).toBe('')
  expect(await linesOf([build(z.string()), handler])).toMatch(/^held.*signal paid/)
  expect(await linesOf([define('secret'), handler])).toMatch(/^held.*cannot be deserialized/)
  await queue.add('a', { to: '' })
  expect(await linesOf([queue, handler])).toBe('')
  expect(effect).not.toHaveBeenCalled()
})

test('schemas, names, versions, settings and schedulers are compared', async () => {
  const nightly = { job: 'a', pattern: '0 3 1 1 *', data: { to: '' } }
  const options = { version: 2, partitions: 2, attempts: 3, schedulers: { nightly } }
  const queue = define('mail', options)
  const jobs = Array.from({ length: 2_100 }, (_, i) => ({
    name: 'a' as const,
    data: { to: `${i}` },
  }))
  const changed = (more: object, job?: object) =>
    linesOf([define('mail', { ...options, ...more }, job), effect])
  expect(await changed({})).toMatch(/^change: it would be created/)
  await queue.addBulk(jobs)
  expect(await changed({})).toBe('')
  const quoting = data.refine(() => false, { error: issue => JSON.stringify(issue.input) })
  const lines = await changed({ schedulers: {} }, { data: quoting })
  expect(lines).toMatch(
    /rejected \(1900\): further causes.*\nchange: .*"nightly" would be removed$/,
  )
  await queue.drain()
  await queue.add('a', { to: '' }, { delay: '1d' })
  expect(await changed({ schemaWait: false }, { data: z.number() })).toMatch(/^failed \(1\)/)
  expect(await changed({ version: 1 })).toMatch(/^held \(1\): it needs version 2/)
  expect(await changed({ attempts: 5 })).toBe('change: attempts: 3 → 5')
  await queue.overrideSettings({ attempts: 9 })
  expect(await changed({ attempts: 5 })).toMatch(/^note: attempts is overridden with 9/)
  expect(await changed({ schedulers: { nightly: { ...nightly, pattern: '99 3 * * *' } } })).toMatch(
    /failed: .*invalid/,
  )
  await queue.upsertJobScheduler(
    'own',
    { pattern: nightly.pattern },
    { name: 'a', data: { to: '' } },
  )
  expect(await changed({ jobs: { b: {} }, schedulers: {} })).toMatch(
    /scheduler: "a" would have no handler \(own\)/,
  )
  expect(effect).not.toHaveBeenCalled()
})

test('the state of each key must fit its schema', async () => {
  const queue = define('counts', { state: z.number() })
  await queue.worker((_, { state }) => Object(state).set(1))
  await (await queue.add('a', { to: '' }, { key: 'k' })).waitUntilFinished()
  expect(await linesOf([queue, effect])).toBe('')
  expect(await linesOf([define('counts', { state: z.string() }), effect])).toMatch(
    /^failed.*\(k\)$/,
  )
  expect(await linesOf([define('counts'), effect])).toMatch(/^held/)
})

test('a lost handler of an event fails the check, unless skip lists it', async () => {
  const events = { placed: z.date(), refunded: z.date(), viewed: z.date() }
  const topic = defineTopic('shop', { client: kafka, partitions: 1, events })
  const both = { placed: effect, refunded: effect }
  await (await topic.subscribe('billing', both)).close()
  for (const name of ['refunded', 'viewed', 'refunded', 'placed'] as const)
    await topic.publish(name, new Date())
  const check = (billing: object) => checkDeploy([[topic, { billing }]], here())
  expect((await check(both)).jobs).toBe(4)
  await expect(check({ placed: effect })).rejects.toThrow(/skipped \(2\): "refunded"/)
  expect((await check([{ placed: effect }, { skip: ['refunded'] }])).text).toMatch(/change \(2\)/)
})

test('a sample has a few jobs of each path, in any encoding, and a corrupt one is rejected', async () => {
  const queue = await sleeping(define('sample'), undefined, 5)
  const [file, same] = [join(temporaryDirectory(), 'sample.jsonl'), charging('charge')]
  await saveDeploySample([[queue, same]], { from: kafka, to: file })
  const text = readFileSync(file, 'utf8')
  const read = (content: string | Buffer, entry: DeployBuild[number] = [queue, same]) => {
    writeFileSync(file, content)
    return linesOf(entry, { against: file, otherQueues: [/^(?!sample$)/] })
  }
  for (const form of [
    text,
    text.replaceAll('\n', '\r\n\r\n'),
    Buffer.from(`\uFEFF${text}`, 'utf16le'),
  ])
    expect(await read(form)).toBe('note (2): the sample omits similar work')
  expect(await read(text, [queue, charging('pay')])).toMatch(/held \(3\).*é4/)
  expect(await read(text, [define('rest'), same])).toMatch(/no worker.*not in the sample/s)
  for (const [form, problem] of [
    ['', 'it is empty'],
    ['{"id":"1"}', 'lacks the header'],
    [text.slice(0, 200), 'line 2 is not valid JSON'],
    [text.replace(/.*\n$/, ''), 'truncated'],
    [text.replace('delivery', 'other'), 'checksum does not match'],
    [text + text, 'follows the checksum'],
  ] as const)
    await expect(read(form, [queue, effect])).rejects.toThrow(problem)
  expect(effect).not.toHaveBeenCalled()
})

test('wrong arguments are rejected', async () => {
  for (const build of [[], [define('x'), effect], [[{ name: 'x' }, effect]]])
    await expect(checkDeploy(build as never, here())).rejects.toThrow('must be an array')
  await expect(linesOf([define('x'), {}])).rejects.toThrow('the handler of job a')
  await expect(linesOf([define('x'), effect], { against: undefined })).rejects.toThrow(
    'against must',
  )
})

test('rights to read are enough, and what a user may not read fails the check', async () => {
  await using secured = await startTestCluster({
    users: [{ name: 'ci', password: 'secret' }],
    config: { listeners: 'SASL_PLAINTEXT://127.0.0.1:0' },
  })
  const client = secured.client()
  const [queue, topic] = [
    define('mail', { client }),
    defineTopic('t', { client, events: { data } }),
  ]
  await queue.add('a', { to: '' })
  await (await topic.subscribe('s', effect)).close()
  await topic.publish('data', { to: '' })
  const sasl = { mechanism: 'scram-sha-256', username: 'ci', password: 'secret' } as const
  const against = new Kafka({ brokers: secured.bootstrapServers, sasl, logger: 'silent' })
  const check = () =>
    checkDeploy(
      [
        [queue, effect],
        [topic, { s: effect }],
      ],
      { ...here(), against },
    ).then(({ text }) => text, String)
  for (const [operation, problem] of [
    ['describe', 'may not read'],
    ['read', 'may not read'],
    ['describeConfigs', 'needs DescribeConfigs'],
  ] as const) {
    await expect.poll(check).toMatch(new RegExp(`inconclusive: .*unchecked.*${problem}`, 's'))
    for (const resourceType of ['topic', 'group'] as const)
      await client
        .admin()
        .createAcls([{ principal: 'User:ci', operation, resourceType, resourceName: '*' }])
  }
  await expect.poll(check).toBe('jobs and events read: 2')
})

test('a signal that has come early must fit its schema', async () => {
  const build = (paid: z.ZodType) => define('early', {}, { signals: { paid } })
  const queue = await sleeping(build(z.date()))
  await Object(queue.jobs.a).signal('é0', 'paid', new Date(0))
  expect(await linesOf([queue, charging('charge')])).toBe('')
  expect(await linesOf([build(z.number()), charging('charge')])).toMatch(/^rejected.*signal paid/)
})

test('a replay that cannot go on after its stored steps does not pass', async () => {
  const queue = await sleeping(define('tail'))
  const then =
    (call: (step: DefinedContext['step']) => unknown): Handler =>
    async (_, { step }) => {
      await step.run('charge', effect)
      await Promise.all([step.sleep('delivery', '30d'), call(step)])
    }
  const adds = then(() => queue.add('a', { to: '' }))
  const invokes = then(step => step.invoke('child', queue.jobs.a, 5 as never))
  expect(await linesOf([queue, adds])).toMatch(/^unchecked.*between steps/)
  expect(await linesOf([queue, invokes])).toMatch(/^unchecked.*step child would fail/)
})

test('a job is replayed although only an inner step has finished', async () => {
  const [queue, reached, end] = [define('nested'), Promise.withResolvers(), Promise.withResolvers()]
  const handler: Handler = (_, { step }) =>
    step.run('outer', () =>
      step
        .run('inner', () => 1)
        .then(reached.resolve)
        .then(() => end.promise),
    )
  await queue.worker(handler as never)
  await Promise.all([queue.add('a', { to: '' }), reached.promise])
  expect(await linesOf([queue, handler]).finally(() => end.resolve(1))).toBe('')
})

test('a new subscription names the others of its topic, one of which it may replace', async () => {
  const topic = defineTopic('renamed', { client: kafka, events: { data } })
  await topic.subscribe('billing', () => {})
  expect(await linesOf([topic, { invoicing() {} }], { otherQueues: [] })).toContain(
    'new name for renamed:billing',
  )
})
