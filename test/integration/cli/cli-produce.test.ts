// klamm produce: which bytes are stored, where it stops, and what it reports.

import { randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { finished, startKlamm } from '../klamm-process.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster
let brokers: string[]

beforeAll(async () => {
  cluster = await testCluster({
    mode: 'inline',
    zones: 1,
    durability: 'memory',
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true,
    },
  })
  brokers = ['-b', cluster.bootstrapServers.join(',')]
})

afterAll(() => cluster?.close())

async function produce(input: string | Readable, ...args: string[]) {
  const stdin = typeof input === 'string' ? Readable.from([Buffer.from(input)]) : input
  using _stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as typeof process.stdin)
  return await klamm('produce', ...brokers, ...args)
}

async function stored(topic: string, ...args: string[]): Promise<string> {
  return (await klamm('consume', ...brokers, topic, '--from', 'start', '--exit', ...args)).out
}

async function create(topic: string, ...args: string[]): Promise<void> {
  expect((await klamm('topic', 'create', ...brokers, topic, ...args)).code).toBe(0)
}

test('bytes pass unchanged through produce and consume', async () => {
  await create('bytes')
  const lines = 'a\xe2\x80\xa8b\nM\xfcller\n\n\x08\x96\xff\xfe\x00\r\x80'
  const input = Buffer.from(`\xef\xbb\xbfcrlf\r\n${lines}`, 'latin1')
  const produced = await finished(startKlamm([...brokers, 'produce', 'bytes']), input)
  expect(produced).toMatchObject({ code: 0, err: 'stored 5 records in bytes\n' })
  const consume = startKlamm([...brokers, 'consume', 'bytes', '--from', 'start', '--exit'])
  expect((await finished(consume)).out.toString('latin1')).toBe(`crlf\n${lines}\n`)
})

test('UTF-16 is rejected before a topic is created, unless the input is declared binary', async () => {
  const input = Buffer.from('\uFEFFa\nb\n', 'utf16le')
  const rejected = await produce(Readable.from([input]), 'wide')
  expect(rejected).toMatchObject({ code: 1, err: expect.stringMatching(/^klamm: .*UTF-16LE.*\n$/) })
  expect((await produce(Readable.from([input]), 'wide', '--binary')).err).toContain(
    'created topic wide',
  )
  const consume = startKlamm([...brokers, 'consume', 'wide', '--from', 'start', '--exit'])
  expect((await finished(consume)).out).toEqual(Buffer.concat([input, Buffer.from('\n')]))
})

test('-K splits at the first separator, skips blank lines and stops at a line without one', async () => {
  await create('keyed')
  expect(await produce('\ufeffk→a→b\n\n→\nplain\nk→later\n', 'keyed', '-K', '→')).toEqual({
    code: 1,
    out: '',
    err:
      'klamm: line 4: no key separator "→"; fix the line, or use -k to set a default key\n' +
      'klamm: stopped at line 4: 2 records were stored in keyed, ' +
      'and nothing from line 4 onward was stored\n',
  })
  expect((await produce('k:1\n \t\n', 'keyed', '-K', ':')).err).toContain('skipped 1 blank line')
  expect((await produce('plain\n', 'keyed', '-K', ':', '-k', 'other')).code).toBe(0)
  expect(await stored('keyed', '--print', 'key')).toBe('k\ta→b\n\t\nk\t1\nother\tplain\n')
})

const limit = (bytes: number) => ['-c', `max.message.bytes=${bytes}`]
const noise = (bytes: number) => randomBytes(bytes).toString('base64')

test.each(
  [
    ['default', 'x'.repeat(5_000_000), [], []],
    ['low', 'x'.repeat(2_000), limit(1_000), []],
    ['overhead', 'x'.repeat(990), limit(1_000), []],
    ['acks-0', 'x'.repeat(990), limit(1_000), ['--acks', '0']],
    ['compressed', noise(2_000), limit(1_000), ['-z', 'gzip']],
  ].map(([name, line, config, flags]) => ({ name, line, config, flags }) as LargeLine),
)(
  'stores neither an oversized line nor any later line: $name',
  async ({ name: topic, line, config, flags }) => {
    await create(topic, ...config)
    const { code, err } = await produce(
      `1\n2\n3\n${line}\n${'later\n'.repeat(500)}`,
      topic,
      ...flags,
    )
    expect(code).toBe(1)
    expect(err).toMatch(
      /^klamm: line 4: .*max\.message\.bytes.*\nklamm: stopped at line 4: 3 records/,
    )
    expect(await stored(topic)).toBe('1\n2\n3\n')
  },
)

interface LargeLine {
  readonly name: string
  readonly line: string
  readonly config: string[]
  readonly flags: string[]
}

test('a large line is stored when the topic allows it, or when it fits after compression', async () => {
  const input = `a\n${'x'.repeat(2_000_000)}\nb\n`
  await create('high', ...limit(3_000_000))
  expect((await produce(input, 'high')).err).toBe('stored 3 records in high\n')
  await create('small', ...limit(10_000))
  expect((await produce(input, 'small', '-z', 'zstd')).err).toBe('stored 3 records in small\n')
})

test('with --acks 0 every line is stored before the command exits', async () => {
  await create('unacknowledged', ...limit(1_000))
  const input = 'a line\n'.repeat(1_000)
  expect((await produce(input, 'unacknowledged', '--acks', '0')).code).toBe(0)
  expect(await stored('unacknowledged')).toBe(input)
})

test('the first line is sent alone, so its rejection leaves the topic empty', async () => {
  await create('compacted', '-c', 'cleanup.policy=compact')
  const flags = ['-K', ':', '--property', 'ignore.error=true']
  const { code, err } = await produce('no key\nk:v\n', 'compacted', ...flags)
  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('line 1: 0 records') })
  expect(await stored('compacted')).toBe('')
})

test('after a rejection midway, the reported count equals the number of stored records', async () => {
  await create('midway', '-p', '3', '-c', 'cleanup.policy=compact')
  const keyed = Array.from({ length: 200 }, (_, i) => `${i}:v\n`).join('')
  const flags = ['-K', ':', '--property', 'ignore.error=true']
  const { code, err } = await produce(`${keyed}no key\n${keyed}`, 'midway', ...flags)
  const count = (await stored('midway')).split('\n').length - 1
  expect(code).toBe(1)
  expect(err).toContain(`stopped at line 201: ${count} records were stored`)
})

test('keeps a lone carriage return in the record and prints a notice', async () => {
  await create('cr')
  expect((await produce('a\rb\r', 'cr')).err).toMatch(
    /^line 1 contains a carriage return.*\nstored 1 record/,
  )
})

test('stops at an oversized line even if the user may not describe the topic config', async () => {
  await create('opaque', ...limit(1_000))
  await using admin = cluster.client().admin()
  const rule = { resourceType: 'topic', resourceName: 'opaque', principal: 'User:*' } as const
  await admin.createAcls([
    { ...rule, operation: 'all', permission: 'allow' },
    { ...rule, operation: 'describeConfigs', permission: 'deny' },
  ])
  expect((await klamm('config', 'get', 'topic', 'opaque', ...brokers)).code).toBe(1)
  const { err } = await produce(`1\n2\n${'x'.repeat(2_000)}\n4\n`, 'opaque')
  expect(err).toContain('stopped at line 3: 2 records')
  expect(await stored('opaque')).toBe('1\n2\n')
})

test('prints a notice when it creates a topic and when it reads from a terminal', async () => {
  await create('orders')
  const terminal = Object.assign(Readable.from([Buffer.from('a\n')]), { isTTY: true })
  expect((await produce(terminal, 'ordres')).err.split('\n')).toEqual([
    'each line you type is a record for ordres; Ctrl-D exits',
    'created topic ordres, which did not exist (did you mean orders?)',
    'stored 1 record in ordres',
    '',
  ])
})

test("the flags of Kafka's console producer are accepted", async () => {
  await create('console')
  const { code } = await produce(
    'k=v\n',
    ...['--topic', 'console', '--compression-codec', '--request-required-acks', '-1'],
    ...['--property', 'parse.key=true', '--reader-property', 'key.separator=='],
  )
  expect(code).toBe(0)
  expect(await stored('console', '--print', 'key')).toBe('k\tv\n')
})
