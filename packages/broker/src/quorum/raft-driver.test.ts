// How the driver runs a Raft node: it acknowledges writes only once they are durable, applies
// entries in order, and stops on failure or shutdown.

import { TestClock } from '@klamm/base/testing'
import type { Entry, Packet, RaftNode, Ready, RoleChange } from '@klamm/raft'
import { expect, test } from 'vitest'
import { settled } from '../testing/turns.ts'
import { RaftDriver } from './raft-driver.ts'

/**
 * A fake Raft node that returns the `Ready` objects prepared by the test, and records the calls
 * that it receives.
 */
class FakeNode {
  readonly told: string[] = []
  readonly readies: Ready[] = []
  wakeMs: number | undefined
  bytesSinceSnapshot = 0
  /** Thrown by the next call. */
  bug: Error | undefined

  hasReady = () => this.readies.length > 0
  ready = () => this.readies.shift()
  nextWakeMs = () => this.wakeMs
  step = (packet: unknown, nowMs: number) => this.#note(`step ${packet} at ${nowMs}`)
  tick = (nowMs: number) => {
    if (this.wakeMs !== undefined && this.wakeMs <= nowMs) this.wakeMs = undefined
    this.#note(`tick ${nowMs}`)
  }
  campaign = () => this.#note('campaign')
  forgetLeader = (nodeId: number) => this.#note(`forget ${nodeId}`)
  persisted = (id: number) => this.#note(`persisted ${id}`)
  transferLeadership = () => this.#note('transfer')
  propose = () => {
    this.#note('propose')
    return { ok: false, reason: 'notLeader' }
  }
  compact = (index: number) => {
    this.#note(`compact ${index}`)
    this.bytesSinceSnapshot = 0
  }
  compactableIndex = (afterBytes: number) => (this.bytesSinceSnapshot >= afterBytes ? 9 : undefined)

  #note(text: string): void {
    this.told.push(text)
    const { bug } = this
    this.bug = undefined
    if (bug !== undefined) throw bug
  }
}

function readyOf(id: number, changes: Partial<Record<keyof Ready, unknown>> = {}): Ready {
  const empty = { send: [], write: undefined, restore: undefined, apply: [], reads: [] }
  return { id, ...empty, failedReads: [], role: undefined, ...changes } as Ready
}

function driven() {
  const clock = new TestClock()
  const node = new FakeNode()
  const did: string[] = []
  const hooks = { onRole: () => {} }
  const failures: unknown[] = []
  const writes: PromiseWithResolvers<void>[] = []
  const driver = new RaftDriver({
    node: node as unknown as RaftNode,
    store: {
      write: () => {
        did.push('write')
        const write = Promise.withResolvers<void>()
        writes.push(write)
        return write.promise
      },
    },
    machine: {
      restore: () => did.push('restore'),
      apply: (entries: readonly Entry[]) => did.push(`apply ${entries.length}`),
      snapshot: () => {
        did.push('snapshot')
        return new Uint8Array()
      },
    },
    clock,
    send: (packet: Packet) => did.push(`send ${packet}`),
    onRole({ role }: RoleChange) {
      did.push(`role ${role}`)
      hooks.onRole()
    },
    onFailure: error => failures.push(error),
    snapshotAfterBytes: 100,
  })
  const step = (packet = 'p') => driver.step(packet as unknown as Packet)
  return { clock, node, did, hooks, failures, writes, driver, step }
}

test('processes a Ready in order: send, write, restore, apply, role change', () => {
  const { node, did, step } = driven()
  const apply = [{}, {}]
  node.readies.push(
    readyOf(1, {
      send: ['a'],
      write: { entries: [] },
      restore: {},
      apply,
      role: { role: 'leader' },
    }),
  )
  step()
  expect(did).toEqual(['send a', 'write', 'restore', 'apply 2', 'role leader'])
})

test('reports a write to the node once it is durable, then processes the resulting Ready', async () => {
  const { node, did, writes, step } = driven()
  node.readies.push(readyOf(1, { write: { entries: [] } }), readyOf(2, { write: { entries: [] } }))
  step()
  await settled()
  expect(node.told).toEqual(['step p at 0'])
  node.readies.push(readyOf(3, { send: ['vote'] }))
  writes[0]?.resolve()
  await settled()
  expect(node.told).toEqual(['step p at 0', 'persisted 1'])
  expect(did.at(-1)).toBe('send vote')
  writes[1]?.resolve()
  await settled()
  expect(node.told.at(-1)).toBe('persisted 2')
})

test('a Ready caused by a reentrant call is processed after the current Ready', () => {
  const { node, did, hooks, driver, step } = driven()
  node.readies.push(readyOf(1, { role: { role: 'leader' } }))
  hooks.onRole = () => {
    node.readies.push(readyOf(2, { send: ['from inside'] }))
    driver.propose(new Uint8Array())
    did.push('proposed')
  }
  step()
  expect(did).toEqual(['role leader', 'proposed', 'send from inside'])
})

test('uses a single timer, which is rescheduled only to an earlier time', () => {
  const { clock, node, step } = driven()
  node.wakeMs = 500
  step()
  node.wakeMs = 900
  step()
  expect(clock.pendingTimers).toBe(1)
  node.wakeMs = 200
  step()
  expect(clock.pendingTimers).toBe(1)
  node.wakeMs = 900
  clock.advance(200)
  expect(node.told.at(-1)).toBe('tick 200')
  clock.advance(700)
  expect(node.told.at(-1)).toBe('tick 900')
})

test('a later wake-up does not postpone an earlier one', () => {
  const { clock, node, step } = driven()
  node.wakeMs = 500
  step()
  node.wakeMs = 900
  step()
  clock.advance(500)
  expect(node.told.at(-1)).toBe('tick 500')
})

test('ticks the node before campaign() and forgetLeader()', () => {
  const { clock, node, driver } = driven()
  clock.advance(70)
  driver.campaign()
  driver.forgetLeader(2)
  expect(node.told).toEqual(['tick 70', 'campaign', 'tick 70', 'forget 2'])
})

test('a leader with a hung disk transfers leadership after 5 s, and fails after 30 s', async () => {
  const { clock, node, failures, driver, step } = driven()
  node.readies.push(readyOf(1, { write: { entries: [] } }))
  step()
  clock.advance(4_999)
  expect(node.told).not.toContain('transfer')
  clock.advance(1)
  expect(node.told.filter(each => each === 'transfer')).toHaveLength(1)
  clock.advance(24_999)
  expect(failures).toEqual([])
  clock.advance(1)
  expect(failures).toMatchObject([
    { name: 'StorageError', code: 'io', message: 'disk is hung: no write has completed for 30 s' },
  ])
  expect(node.told.filter(each => each === 'transfer')).toHaveLength(1)
  expect(clock.pendingTimers).toBe(0)
  // Disposal does not wait for the hung write.
  await driver[Symbol.asyncDispose]()
})

test('tolerates a slow disk as long as writes keep completing', async () => {
  const { clock, node, failures, writes, step } = driven()
  for (let i = 0; i < 20; i++) {
    node.readies.push(readyOf(i + 1, { write: { entries: [] } }))
    step()
    if (i > 0) writes[i - 1]?.resolve()
    await settled()
    clock.advance(4_000)
  }
  expect(failures).toEqual([])
  expect(node.told).not.toContain('transfer')
  writes.at(-1)?.resolve()
  await settled()
  clock.advance(60_000)
  expect(failures).toEqual([])
  expect(clock.pendingTimers).toBe(0)
})

test('takes a snapshot once snapshotAfterBytes have been appended since the last one', () => {
  const { node, did, step } = driven()
  node.bytesSinceSnapshot = 99
  step()
  expect(did).toEqual([])
  node.bytesSinceSnapshot = 100
  step()
  expect(did).toEqual(['snapshot'])
  expect(node.told.at(-1)).toBe('compact 9')
})

test('stops driving the node after a failed write', async () => {
  const { clock, node, failures, writes, step } = driven()
  node.wakeMs = 100
  node.readies.push(readyOf(1, { write: { entries: [] } }))
  step()
  const error = new Error('the disk is gone')
  writes[0]?.reject(error)
  await settled()
  expect(failures).toEqual([error])
  node.told.length = 0
  step()
  clock.advance(1_000)
  expect(node.told).toEqual([])
  expect(clock.pendingTimers).toBe(0)
})

test.each<[string, (parts: ReturnType<typeof driven>) => unknown]>([
  ['a packet', ({ step }) => step()],
  ['time', ({ clock }) => clock.advance(100)],
  ['a hand-over', ({ driver }) => driver.resign()],
  ['a write', ({ writes }) => writes[0]?.resolve()],
])('an exception triggered by %s goes to onFailure, not to the caller', async (_what, input) => {
  const parts = driven()
  parts.node.wakeMs = 100
  parts.node.readies.push(readyOf(1, { write: { entries: [] } }))
  parts.step()
  const bug = new TypeError('of undefined')
  parts.node.bug = bug
  input(parts)
  await settled()
  expect(parts.failures).toEqual([bug])
  expect(parts.clock.pendingTimers).toBe(0)
})

test('on shutdown, waits for the in-flight write but does not report it to the node', async () => {
  const { clock, node, failures, writes, driver, step } = driven()
  driver.start()
  node.wakeMs = 100
  node.readies.push(readyOf(1, { write: { entries: [] } }))
  step()
  let isOver = false
  const stopped = driver[Symbol.asyncDispose]().then(() => {
    isOver = true
  })
  await settled()
  expect(isOver).toBe(false)
  expect(clock.pendingTimers).toBe(0)
  writes[0]?.resolve()
  await stopped
  expect(node.told).toEqual(['step p at 0'])
  expect(failures).toEqual([])
})
