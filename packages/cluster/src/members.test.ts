// Adding and removing brokers, and persisting those changes across restarts.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { beforeEach, expect, test } from 'vitest'
import { Members } from './members.ts'
import { type ClusterSpec, checkSpec } from './spec.ts'

let path: string

beforeEach(() => {
  path = temporaryDirectory()
})

async function opened<T>(spec: ClusterSpec, use: (members: Members) => T): Promise<Awaited<T>> {
  await using stack = new AsyncDisposableStack()
  return await use(await Members.open(checkSpec(spec), stack))
}

const told = (members: Members) =>
  members
    .options()
    .map(({ brokerId, zone, listeners }) => `${brokerId} in ${zone} on ${listeners[0]?.port}`)

test('broker additions and removals survive a restart', async () => {
  const spec = { dataDirectory: path, zones: ['a', 'b'], port: 9092 }
  await opened(spec, async members => {
    expect(await members.add()).toMatchObject({ brokerId: 3, zone: 'a', voters: [{ nodeId: 1 }] })
    expect((await members.add('c')).contacts).toEqual([1, 2, 3, 4])
    await members.remove(2)
    expect(existsSync(join(path, 'broker-2'))).toBe(false)
    expect(existsSync(join(path, 'broker-3'))).toBe(true)
  })
  const left = ['1 in a on 9092', '3 in a on 9094', '4 in c on 9095']
  expect(await opened(spec, told)).toEqual(left)
  // The id of a removed broker is never reused.
  const ids = await opened(spec, async members => {
    await members.remove(4)
    return (await members.add()).brokerId
  })
  expect(ids).toBe(5)
})

test('brokers can also be added and removed without a data directory', async () => {
  for (const mode of ['inline', 'worker'] as const) {
    const ids = await opened({ mode, zones: 1 }, async members => {
      await members.add()
      await members.remove(1)
      return members.options().map(({ brokerId }) => brokerId)
    })
    expect(ids).toEqual([2])
  }
})
