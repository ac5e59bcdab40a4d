// klamm explain: its output and exit codes. test/simulation/explain covers the diagnoses.

import { useTestCluster } from 'klamm/testing'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { klamm } from '../klamm-command.ts'

const cluster = useTestCluster(
  { beforeAll, afterAll, afterEach },
  { zones: 1, topics: { unread: {}, orders: { messages: [{ value: 'a' }, { value: 'b' }] } } },
)

function explain(...args: readonly string[]) {
  return klamm('explain', ...args, '-b', `${cluster.bootstrapServers}`)
}

test('a problem is printed with its evidence and next step, and the exit code is 10', async () => {
  const groupId = 'billing\n\u001b[2J'
  const partitions = [{ partition: 0, offset: 0 }]
  await cluster.client().admin().setOffsets({ groupId, topic: 'orders', partitions })
  const { code, out } = await explain('group', groupId, '--window', '1s', '--format', 'table')
  expect(out.split('\n')).toEqual([
    expect.stringMatching(
      /problem:.* Group billing\\n\\u001b\[2J has no members, and 2 records to process\.$/,
    ),
    expect.stringMatching(/^ {2}- No member was connected/),
    expect.stringMatching(/next step:.* Start a consumer/),
    '',
  ])
  expect(code).toBe(10)
})

test('a healthy topic is printed as JSON, and the exit code is 0', async () => {
  const { code, out } = await explain('topic', 'unread', '--window', '1s', '--json')
  expect(JSON.parse(out)).toMatchObject({
    name: 'unread',
    diagnosis: { code: 'healthy' },
    unchecked: [],
  })
  expect(code).toBe(0)
})

test('an unknown name and a window that is too long fail immediately', async () => {
  expect(await explain('group', 'nope')).toEqual({
    code: 3,
    out: '',
    err: 'klamm: there is no group nope\n',
  })
  expect(await explain('queue', 'orders')).toMatchObject({ code: 3, out: '' })
  expect(await explain('topic', 'orders', '--window', '2m')).toMatchObject({ code: 2, out: '' })
})
