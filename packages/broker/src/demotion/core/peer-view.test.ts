// Which patterns of delay make a broker count as slow, and which must not.

import { expect, test } from 'vitest'
import { TestCluster } from '../../metadata/testing/test-cluster.ts'
import { decodePing, encodePing } from '../ping-frames.ts'
import { PeerView, type Ping } from './peer-view.ts'

interface Pattern {
  /** Each gives the delay of an operation that begins `atMs` after the start of the pattern. */
  readonly disk?: (id: number, atMs: number) => number | 'idle'
  readonly late?: (id: number, atMs: number) => number
  readonly trip?: (ends: number[], atMs: number) => number
  readonly cpuMs?: (id: number) => number
  readonly silent?: number
  readonly servedMs?: number
}

const ids = [1, 2, 3]
const never = Number.POSITIVE_INFINITY
const cluster = new TestCluster()
cluster.start(ids)

/** Three brokers tick every 100 ms. Returns the first finding of broker 1, the controller. */
function firstFinding({ disk, late, trip, cpuMs, silent, servedMs = 5_000 }: Pattern) {
  const views = new Map(ids.map(id => [id, new PeerView(id, cluster.image)]))
  for (const view of views.values()) view.update(cluster.image, ids, -servedMs)
  let due: { atMs: number; run: (atMs: number) => void }[] = []
  for (let nowMs = 0; nowMs < 12_000; nowMs += 100) {
    for (const { atMs, run } of due) if (atMs <= nowMs) run(atMs)
    due = due.filter(({ atMs }) => atMs > nowMs)
    for (const [id, view] of views) {
      if (id === silent) continue
      const lateMs = late?.(id, nowMs) ?? 1
      const tick = { nowMs, elapsedMs: 100, lateMs, cpuMs: cpuMs?.(id) ?? 5 }
      for (const [to, ping] of view.tick(tick, true)) {
        const tookMs = to === silent ? never : (trip?.([id, to], nowMs) ?? 1)
        due.push({ atMs: nowMs + tookMs / 2, run: atMs => views.get(to)?.pinged(ping, atMs) })
        due.push({ atMs: nowMs + tookMs, run: atMs => view.answered(to, ping.id, atMs) })
      }
      const writeMs = disk?.(id, nowMs) ?? 2
      if (view.disk.isWaiting || writeMs === 'idle') continue
      view.disk.began(0, nowMs)
      due.push({ atMs: nowMs + writeMs, run: atMs => view.disk.ended(0, atMs) })
    }
    const slow = views.get(1)?.findings(1, nowMs).slow ?? []
    if (slow.length > 0) return { slow, nowMs }
  }
  return undefined
}

const ofThird = (ms: number) => (id: number) => (id === 3 ? ms : 2)
const every = (periodMs: number, ms: number) => (id: number, atMs: number) =>
  id === 3 && atMs % periodMs === 0 ? ms : 2

test.each<[string, Pattern, object, number]>([
  ['a hung disk', { disk: ofThird(never) }, { cause: 'disk' }, 1_000],
  ['a very slow disk', { disk: ofThird(300) }, { cause: 'disk' }, 2_000],
  ['a slow disk', { disk: ofThird(50) }, { cause: 'disk' }, 6_000],
  ['a disk that stalls now and then', { disk: every(2_000, 500) }, { cause: 'disk' }, 7_000],
  ['a CPU limit', { late: ofThird(30) }, { cause: 'cpu' }, 6_000],
  ['repeated pauses', { late: every(1_500, 400) }, { cause: 'cpu' }, 7_000],
  ['a freeze', { silent: 3 }, { cause: 'cpu', isSilent: true }, 1_000],
  ['a cut link', { trip: ends => (ends.includes(1) ? 1 : never) }, { peerId: 2 }, 1_000],
  ['a slow link', { trip: ends => (ends.includes(2) ? 1 : 80) }, { peerId: 1 }, 6_000],
  [
    'a network interface that becomes slow',
    { trip: (ends, atMs) => (ends.includes(3) && atMs > 0 ? 300 : 1) },
    { cause: 'link' },
    3_000,
  ],
])('%s is found in time, with its cause', (_name, pattern, expected, withinMs) => {
  const found = firstFinding(pattern)
  expect(found?.slow).toMatchObject([{ brokerId: 3, ...expected }])
  expect(found?.nowMs).toBeLessThanOrEqual(withinMs)
})

test.each<[string, Pattern]>([
  ['all disks become slow', { disk: (_id, atMs) => (atMs > 4_000 ? 300 : 2) }],
  ['all disks hang', { disk: (id, atMs) => (atMs > 4_000 + 100 * id ? never : 2) }],
  ['two disks are slow', { disk: id => (id === 1 ? 2 : 300) }],
  ['the other disks are unmeasured', { disk: id => (id === 3 ? 60 : 'idle') }],
  ['all cores are overloaded', { late: id => 15 * id }],
  ['overloaded cores delay one broker most', { late: id => (id === 3 ? 70 : 12) }],
  ['one broker is busy', { late: ofThird(40), disk: ofThird(90), cpuMs: ofThird(90) }],
  ['one broker pauses once', { late: every(60_000, 600) }],
  ['one broker is far away', { trip: ends => (ends.includes(3) ? 200 : 1) }],
  ['a broker is starting', { servedMs: 0, disk: every(60_000, 2_000) }],
])('no broker is slow if %s', (_name, pattern) => {
  expect(firstFinding(pattern)).toBeUndefined()
})

test('a ping survives its encoding, and a malformed one is dropped', () => {
  const view = new PeerView(1, cluster.image)
  view.update(cluster.image, ids, 0)
  const pings = view.tick({ nowMs: 0, elapsedMs: 100, lateMs: 3.5, cpuMs: 50 }, true)
  expect([...pings.keys()]).toEqual([2, 3])
  for (const ping of [...pings.values(), { from: 1, id: 7 }]) {
    const frame = encodePing(ping).subarray(4)
    expect(decodePing(frame)).toEqual(ping)
    expect(decodePing(frame.subarray(0, -1))).toBeUndefined()
    expect(decodePing(frame.fill(0xff))).toBeUndefined()
  }
})

test('a ping that asks for it starts a comparison for a second', () => {
  const [sender, view] = [new PeerView(1, cluster.image), new PeerView(2, cluster.image)]
  for (const each of [sender, view]) each.update(cluster.image, ids, 0)
  const ping = sender.tick({ nowMs: 0, elapsedMs: 100, lateMs: 0, cpuMs: 0 }, true).get(2)!
  view.pinged(ping, 0)
  expect(view.isComparing(0)).toBe(false)
  view.pinged(decodePing(encodePing({ ...ping, wantsComparison: true }).subarray(4)) as Ping, 0)
  expect([999, 1_000].map(nowMs => view.isComparing(nowMs))).toEqual([true, false])
})
