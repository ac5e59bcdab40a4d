// Tests the invariants STO-1 to STO-4 with real LMDB, on the disk states that power cuts can leave.
// The tests that need the recorder are skipped if there is no C compiler.

import { seededRandom } from '@klamm/base'
import { afterAll, expect, test } from 'vitest'
import { bugs } from './bugs.ts'
import { canRecord } from './can-record.ts'
import { RecordedDisk } from './disk.ts'
import { Checker, explore, unsafeLmdb } from './explore.ts'
import type { DiskEvent } from './recording.ts'

const withRecorder = test.runIf(canRecord())
const states = 60

const checker = new Checker()
afterAll(() => checker[Symbol.dispose]())

withRecorder('detects data loss on a disk that ignores flushes', async () => {
  const findings = await explore({ checker, seed: 1, states: 20, ignoredFlushRate: 0.5 })
  expect(findings?.length).toBeGreaterThan(5)
})

withRecorder.each(bugs)(
  'a power cut reveals the bug $name',
  async ({ name, durability, cutAfter }) => {
    // With each bug, at least one state in ten is invalid.
    const options = { checker, seed: 1, states: 250, statesPerRecording: 50, maxFindings: 1 }
    expect(await explore({ ...options, bug: name, durability, cutAfter })).toHaveLength(1)
  },
)

// These tests run after the bug tests, so they also show that an earlier finding does not cause
// false reports from the shared checker.
withRecorder('no acknowledged write is lost in a power cut', async () => {
  expect(await explore({ checker, seed: 1, states })).toEqual([])
})

withRecorder("with durability 'os', no flushed write is lost", async () => {
  expect(await explore({ checker, seed: 1, states: states / 2, durability: 'os' })).toEqual([])
})

withRecorder('detects data loss if LMDB does not flush its meta page', async () => {
  const options = { seed: 1, states: 1_000, statesPerRecording: 50, maxFindings: 1 }
  expect(await explore({ ...options, preload: unsafeLmdb })).toHaveLength(1)
})

type Event = DiskEvent extends infer E ? (E extends DiskEvent ? Omit<E, 'number'> : never) : never

/** Samples the disk states that a power cut can leave after these events. */
function leftAfter(events: readonly Event[]): Set<string> {
  const disk = new RecordedDisk()
  for (const [i, event] of events.entries()) disk.apply({ ...event, number: i + 1 } as DiskEvent)
  const random = seededRandom('survivors')
  const left = new Set<string>()
  for (let i = 0; i < 500; i++) {
    const files = [...disk.survivors(random)].filter(([path]) => path !== '').sort()
    left.add(files.map(([path, content]) => `${path}=${text(content)}`).join(' '))
  }
  return left
}

const bytes = (letters: string): Uint8Array => new TextEncoder().encode(letters)

function text(content: Uint8Array | undefined): string {
  return new TextDecoder().decode(content).replaceAll('\0', '.')
}

test('flushed writes survive, and unflushed writes survive in part', () => {
  const created: Event[] = [
    { kind: 'create', path: '/a' },
    { kind: 'flush', path: '' },
    { kind: 'flushed', path: '', flush: 2, isSingleWrite: false },
    { kind: 'write', path: '/a', offset: 0, bytes: bytes('x') },
    { kind: 'write', path: '/a', offset: 2, bytes: bytes('y') },
  ]
  expect(leftAfter(created)).toEqual(new Set(['/a=', '/a=x', '/a=..y', '/a=x.y']))
  const flushed: Event[] = [
    ...created,
    { kind: 'flushed', path: '/a', flush: 5, isSingleWrite: false },
    { kind: 'write', path: '/a', offset: 1, bytes: bytes('z') },
  ]
  expect(leftAfter(flushed)).toEqual(new Set(['/a=x', '/a=xz', '/a=x.y', '/a=xzy']))
  const singleWrite: Event = { kind: 'flushed', path: '/a', flush: 5, isSingleWrite: true }
  expect(leftAfter([...created, singleWrite])).toEqual(new Set(['/a=..y', '/a=x.y']))
})

test('directory changes survive in order, and are durable once the directory is flushed', () => {
  const events: Event[] = [
    { kind: 'makeDirectory', path: '/d' },
    { kind: 'create', path: '/d/a' },
    { kind: 'rename', path: '/d/a', to: '/d/b' },
    { kind: 'remove', path: '/d/b' },
  ]
  expect(leftAfter(events)).toEqual(new Set(['', '/d=', '/d= /d/a=', '/d= /d/b=']))
  const flushed: Event = { kind: 'flushed', path: '/d', flush: 4, isSingleWrite: false }
  expect(leftAfter([...events, flushed])).toEqual(new Set(['', '/d= /d/b=', '/d=']))
})
