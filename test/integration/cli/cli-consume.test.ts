// Tests that klamm consume commits exactly the records that it has written to its output,
// regardless of how it exits.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { finished, klammMain, startKlamm, startProcess } from '../klamm-process.ts'
import { testCluster } from '../test-cluster.ts'

const recordCount = 20_000
/** The length of an output line, including the line feed. */
const lineBytes = 100
const soon = { timeout: 60_000 }

let cluster: Cluster
let brokers: string[]

beforeAll(async () => {
  cluster = await testCluster({ mode: 'inline', zones: 1, durability: 'memory' })
  brokers = ['-b', cluster.bootstrapServers.join(',')]
  await klamm(...brokers, 'topic', 'create', 'many', 'spread', '-p', '3')
  await using producer = cluster.client().producer()
  await producer.send({ topic: 'letters', messages: ['a', 'b', 'c'].map(value => ({ value })) })
  const spread = [...'uvwxyz'].map((value, i) => ({ value, partition: i % 3 }))
  await producer.send({ topic: 'spread', messages: spread })
  const messages = Array.from({ length: recordCount }, (_, i) => {
    return { value: `${i}`.padEnd(lineBytes - 1, '.'), partition: i % 3 }
  })
  await producer.send({ topic: 'many', messages })
})

afterAll(() => cluster?.close())

const consume = (...args: string[]) => klamm('consume', ...brokers, ...args)
const member = (group: string) => ['consume', ...brokers, 'many', '--from', 'start', '-g', group]

/** Runs a shell script in which "$@" is a klamm consume command that joins the group. */
function inShell(script: string, group: string) {
  const command = [process.execPath, klammMain, ...member(group)]
  return finished(startProcess('bash', ['-o', 'pipefail', '-c', script, 'bash', ...command]))
}

async function committed(groupId: string): Promise<number> {
  await using admin = cluster.client().admin()
  const offsets = (await admin.fetchOffsets({ groupId })).flatMap(topic => topic.partitions)
  return offsets.reduce((sum, { offset }) => sum + Math.max(0, offset), 0)
}

test('a command that runs in the process of the tests leaves no signal listener there', async () => {
  const counts = () => ['SIGINT', 'SIGTERM'].map(signal => process.listenerCount(signal))
  const before = counts()
  expect((await consume('letters', '--from', 'start', '-n', '1')).out).toBe('a\n')
  expect(counts()).toEqual(before)
})

test('--count commits the records that it printed, and no others', async () => {
  const next = (count: number) => consume('letters', '--from', 'start', '-g', 'g', '-n', `${count}`)
  expect(await next(1)).toEqual({ code: 0, out: 'a\n', err: '' })
  expect((await next(0)).out).toBe('')
  expect(await next(1)).toEqual({
    code: 0,
    out: 'b\n',
    err: expect.stringMatching(/^--from start is ignored: group g resumes .*\n$/),
  })
  expect(await consume('letters', '-g', 'g', '--exit')).toEqual({ code: 0, out: 'c\n', err: '' })
})

test('a group continues at the oldest record after unread ones were deleted', async () => {
  await using producer = cluster.client().producer()
  await using admin = cluster.client().admin()
  await producer.send({ topic: 'aged', messages: [...'abcd'].map(value => ({ value })) })
  await consume('aged', '--from', 'start', '-g', 'late', '-n', '1')
  await admin.deleteTopicRecords({ topic: 'aged', partitions: [{ partition: 0, offset: 2 }] })
  expect(await consume('aged', '-g', 'late', '--exit')).toEqual({
    code: 0,
    out: 'c\nd\n',
    err: 'offsets 1 to 1 of aged-0 were deleted unread: continuing at 2\n',
  })
})

test('repeated runs read each record of several partitions once', async () => {
  let all = ''
  for (const end of [['-n', '1'], ['-n', '3'], ['--exit']]) {
    all += (await consume('spread', '--from', 'start', '-g', 'turns', ...end)).out
  }
  expect(all.split('\n').sort().join('')).toBe('uvwxyz')
})

test('when piped to head, exits quietly and commits only records written to the pipe', async () => {
  const { code, err, out } = await inShell('"$@" | head -2', 'head')
  expect({ code, err, bytes: out.length }).toEqual({ code: 0, err: '', bytes: 2 * lineBytes })
  // A pipe holds 64 KiB, and head reads at most that much.
  expect((await committed('head')) * lineBytes).toBeLessThanOrEqual(128 * 1024)
})

test.each(['SIGINT', 'SIGTERM'] as const)(
  'stays in its group while stdout is blocked, and on %s commits only written records',
  async signal => {
    const { child, code, err } = startKlamm(member(signal))
    if (signal === 'SIGINT') {
      // The periodic commit shows that the event loop runs while the output is blocked.
      await expect.poll(() => committed(signal), soon).toBeGreaterThan(0)
    } else await expect.poll(() => child.stdout.readableLength, soon).toBeGreaterThan(0)
    const group = await klamm('group', 'describe', ...brokers, signal)
    expect(JSON.parse(group.out)).toMatchObject({ state: 'Stable', members: [{}] })
    child.kill(signal)
    expect({ code: await code, err: err() }).toEqual({ code: 0, err: '' })
    const received = (await text(child.stdout)).length / lineBytes
    expect(received).toBeLessThan(recordCount)
    expect(await committed(signal)).toBe(received)
  },
)

test('fails when the output file cannot grow, and does not commit the unwritten records', async () => {
  const directory = temporaryDirectory()
  const file = join(directory, 'out')
  const { code, err } = await inShell(`ulimit -f 10; "$@" > '${file}'`, 'file')
  expect(code).toBe(1)
  expect(err).toMatch(/^klamm: cannot write to standard output: EFBIG.*\n$/)
  const count = await committed('file')
  expect(count).toBeGreaterThan(0)
  expect(count * lineBytes).toBeLessThanOrEqual(readFileSync(file).length)
})

test.runIf(existsSync('/dev/full'))('commits nothing when the output device is full', async () => {
  const { code, err } = await inShell('"$@" > /dev/full', 'full')
  expect({ code, err }).toEqual({ code: 1, err: expect.stringMatching(/^klamm: .*ENOSPC.*\n$/) })
  expect(await committed('full')).toBe(0)
})

test('prints a waiting notice on a terminal, and --timeout-ms ends the wait', async () => {
  process.stderr.isTTY = true
  onTestFinished(() => void Reflect.deleteProperty(process.stderr, 'isTTY'))
  expect(await consume('letters', '-g', 'idle', '--timeout-ms', '100')).toEqual({
    code: 0,
    out: '',
    err: 'joining group idle and waiting for records in letters (Ctrl-C stops)\n',
  })
})

test('--timeout-ms does not count the time that joining the group takes', async () => {
  const delay = (ms: number) =>
    klamm(...brokers, 'config', 'set', 'broker', '', `group.initial.rebalance.delay.ms=${ms}`)
  await delay(2_500)
  onTestFinished(async () => void (await delay(0)))
  const flags = ['-g', 'slow', '--from', 'start', '-n', '3', '--timeout-ms', '2000']
  expect(await consume('letters', ...flags)).toMatchObject({ code: 0, out: 'a\nb\nc\n' })
})

test('a missing topic gets a suggestion, and is read from its start once it exists', async () => {
  const started = startKlamm(['consume', ...brokers, 'lettres', '-g', 'early', '-n', '1'])
  await expect.poll(started.err, soon).toContain('lettres (did you mean letters?); waiting for it')
  await using producer = cluster.client().producer()
  await producer.send({ topic: 'lettres', messages: [{ value: 'first' }] })
  expect(`${(await finished(started)).out}`).toBe('first\n')
})

test.each([
  ['--topic letters --from-beginning --max-messages 2', 'a\nb\n'],
  ['letters --from earliest --from-beginning -n 1', 'a\n'],
  ['letters --from earliest -c 1 -K :', ':a\n'],
  ['letters --from latest -e', ''],
  ['-t letters -o beginning -e --property print.key=true', '\ta\n\tb\n\tc\n'],
  ['letters --partition 0 --offset 1 -e', 'b\nc\n'],
  ['letters -o -1 -e', 'c\n'],
  ['letters -o -0 -e', ''],
  ['letters -o 7 -e', ''],
  ['letters --from 1969-12-31T23:00Z -e', 'a\nb\nc\n'],
  ['spread -p 2 --offset earliest -e', 'w\nz\n'],
])('consume %s prints %j', async (line, out) => {
  expect(await consume(...line.split(' '))).toMatchObject({ code: 0, out })
})
