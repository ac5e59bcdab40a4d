// Tests that the admin commands accept the flags of Apache Kafka's tools, and reject conflicting
// flags.

import type { Cluster } from '@klamm/cluster'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster({ mode: 'inline', zones: 1, durability: 'memory' })
})

afterAll(() => cluster?.close())
afterEach(() => vi.unstubAllEnvs())

function run(line: string) {
  return klamm(...line.split(' '), '--bootstrap-server', cluster.bootstrapServers.join(','))
}

async function succeeds(line: string) {
  const { code, out, err } = await run(line)
  expect(code, err).toBe(0)
  return out === '' ? undefined : JSON.parse(out)
}

test('topics are managed with the flags of kafka-topics and kafka-configs', async () => {
  const create = 'topic create --topic t --partitions 2 --replication-factor 1 --if-not-exists'
  await succeeds(create)
  await succeeds(create)
  expect((await run('topic create --topic u --replication-factor 2')).code).toBe(1)
  await succeeds('topic alter --topic t --partitions 3 --config retention.ms=5000000')
  await succeeds('topic partitions --topic t 4')
  await succeeds('topic partitions t --partitions 5')
  expect(await succeeds('topic describe --topic t')).toHaveLength(5)
  await succeeds('config set --entity-type topics --entity-name t retention.bytes=7')
  expect(await succeeds('config get --entity-type topics --entity-name t')).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ name: 'retention.ms', value: '5000000' }),
      expect.objectContaining({ name: 'retention.bytes', value: '7' }),
    ]),
  )
  await succeeds('topic delete --topic t --topic never --if-exists --yes')
  expect(await succeeds('topic list --exclude-internal')).toEqual([])
})

test('offsets are reset with the flags of kafka-consumer-groups', async () => {
  await using producer = cluster.client().producer()
  const messages = [10, 12].map(hour => ({ value: '', timestamp: Date.UTC(2026, 0, 31, hour) }))
  await succeeds('topic create events -c retention.ms=-1')
  await producer.send({ topic: 'events', messages })
  const seek = 'group seek --group g --topic events --execute'
  vi.stubEnv('TZ', 'Asia/Tokyo')
  expect(await succeeds(`${seek} --to-datetime 2026-01-31T11:00:00.000`)).toMatchObject([
    { offset: 1 },
  ])
  expect(await succeeds(`${seek} --to-latest`)).toMatchObject([{ offset: 2 }])
  expect(await succeeds(`${seek} --to earliest`)).toMatchObject([{ offset: 0 }])
  for (const flag of ['--to-latest', '--to-datetime 2026-01-31T13:00']) {
    expect(await succeeds(`group seek g -t events ${flag}`)).toMatchObject([{ offset: 2 }])
  }
  expect(await succeeds('group lag --group g')).toMatchObject([{ lag: 2 }])
  await succeeds('group delete --group g --yes')
})

test('a Kafka-style flag alias takes precedence over an environment variable', async () => {
  vi.stubEnv('KLAMM_BROKERS', 'unix:')
  await succeeds('cluster info')
  expect((await run('topic ls --consumer.config missing.file')).err).toContain('missing.file')
})

test.each([
  ['topic ls -b unix:', '--brokers and --bootstrap-server conflict'],
  ['consume a --from end --from-beginning', '--from and --from-beginning conflict'],
  ['consume a --from end --offset 1', 'cannot be used with'],
  ['consume a -G g --partition 0', 'cannot be used with'],
  ['consume a -g g --offset 1', 'cannot be combined with --group'],
  ['consume a -J -K :', 'cannot be combined with --print json'],
  ['consume a --topic b', "<topic> is given both as a flag and as an argument ('a')"],
  ['consume --topic a --topic b', 'only one topic'],
  ['consume', "missing required argument 'topic'"],
  ['consume a --max-messages x', 'must be a non-negative integer'],
  ['consume a --property print.offset=true', 'must be one of print.key, key.separator'],
  ['topic create a -r 1 --replication-factor 2', '--replicas and --replication-factor conflict'],
  ['topic partitions a x', "'x' is invalid for argument 'count'"],
  ['topic alter a', '--config or --partitions'],
  ['group seek g -t a -t b --to-latest', 'only one topic'],
  ['group seek g -t a --to 7', 'it cannot be an offset'],
  ['group seek g -t a --to-earliest --to-latest', '--to-earliest and --to-latest conflict'],
  ['config get table', 'Allowed choices'],
])('%s is a usage error', async (line, message) => {
  expect(await run(line)).toMatchObject({ code: 2, err: expect.stringContaining(message) })
})

test.each([
  ['acl create --user al\u00a0 --deny read --topic a', 'principal must have no stray spaces'],
  ['acl create --user User:\tal --deny read --topic a', 'principal must have no stray spaces'],
  ['acl create --user user:al --deny read --topic a', 'must be written as User:name'],
  ['acl create --user al --deny read --topic a\u200b*', 'resourceName must have no stray spaces'],
])('%j is refused', async (line, message) => {
  expect(await run(line)).toMatchObject({ code: 1, err: expect.stringContaining(message) })
})

test("a group's id cannot forge a line", async () => {
  const id = 'forger\nklamm:\x1b[2J'
  await succeeds('topic create forged')
  await succeeds(`group seek ${id} -t forged --to start`)
  for (const line of [`group describe ${id}`, `group delete ${id} --yes`, `group lag ${id}`]) {
    const { err } = await run(`${line} --format table`)
    expect(err).toContain('forger\\nklamm:\\u001b[2J')
    expect(err).not.toContain('forger\n')
  }
})

test('setting a config that has no effect prints a notice', async () => {
  const notice = /^flush\.messages: No effect in Klamm\. The durability setting .*$/m
  for (const line of [
    'topic create flushed -c flush.messages=1',
    'topic alter flushed -c flush.messages=2',
    'config set topic flushed flush.messages=3',
  ]) {
    expect(await run(line)).toMatchObject({ code: 0, err: expect.stringMatching(notice) })
  }
  const { err } = await run('config set topic flushed retention.ms=1000 flush.messages=')
  expect(err).toBe('updated the configs of topic flushed\n')
})
