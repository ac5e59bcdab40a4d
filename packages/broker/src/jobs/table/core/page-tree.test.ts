import { Buffer } from 'node:buffer'
import { seededRandom } from '@klamm/base'
import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { utf8 } from '../utf8.ts'
import { FieldReader } from './fields.ts'
import { PageCache } from './page-cache.ts'
import { PageTree } from './page-tree.ts'
import { applyChanges, Rows } from './rows.ts'

function stored(cacheBytes: number, allocate = utf8.allocate) {
  const pages = new Map<number, Uint8Array>()
  const cache = new PageCache(cacheBytes)
  const options = { read: (name: number) => pages.get(name)!, cache, utf8: { ...utf8, allocate } }
  const site = {
    pages,
    cache,
    tree: new PageTree(options),
    /** An empty value deletes the row. Returns what is logged. */
    set(key: string, value: string) {
      const rows = new Rows(site.tree)
      if (value === '') rows.delete(key)
      else rows.set(key, value)
      return Buffer.from(rows.takeChanges())
    },
    store() {
      for (const [name, page] of site.tree.seal()) {
        if (page === null) pages.delete(name)
        else pages.set(name, page)
      }
    },
    reopen() {
      site.store()
      const { root } = site.tree
      site.tree.close()
      site.tree = new PageTree(options, root)
    },
  }
  return site
}

function scanned(tree: PageTree, how: 'scan' | 'scanBack', from: string, to: string, limit = 1e9) {
  const rows: [string, string][] = []
  tree[how](from, to, (key, value) => rows.push([key, value]) < limit)
  return rows
}

test.each(seeds(3))('behaves as a sorted map through checkpoints and evictions (seed %i)', seed => {
  const random = seededRandom(seed)
  const site = stored(20_000)
  const model = new Map<string, string>()
  // Long keys make the tree deep.
  const keyOf = () =>
    random.pick(['a', 'a😀', 'a\uffee']) + `${random.below(1_500)}`.padEnd(seed * 200 - 195, 'ü')
  for (let i = 0; i < 12_000; i++) {
    const key = keyOf()
    if (random.float() < (i < 6_000 ? 0.8 : 0.05)) {
      const value = 'v'.repeat(random.below(200) === 0 ? 40_000 : 1 + random.below(50))
      site.set(key, value)
      model.set(key, value)
    } else {
      site.set(key, '')
      model.delete(key)
    }
    const probe = keyOf()
    if (site.tree.get(probe) !== model.get(probe)) expect.fail(`step ${i}: ${probe}`)
    if (i % 50 === 0) site.cache.trim()
    if (i % 170 === 0) site.store()
    if (i % 1_000 !== 0) continue
    site.reopen()
    const [from, to] = [keyOf(), keyOf()].sort() as [string, string]
    const rows = [...model]
      .filter(([k]) => k >= from && k < to)
      .sort(([a], [b]) => (a < b ? -1 : 1))
    expect(scanned(site.tree, 'scan', from, to)).toEqual(rows)
    expect(scanned(site.tree, 'scanBack', from, to, 70)).toEqual(rows.reverse().slice(0, 70))
    const length = [...model].reduce((sum, [k, value]) => sum + Buffer.byteLength(k + value), 0)
    expect(site.tree.root.length).toBe(length)
  }
  for (const key of model.keys()) site.set(key, '')
  site.store()
  expect([...site.pages.values()].map(String)).toEqual(['L'])
  expect(site.cache.unstoredBytes).toBe(0)
})

test('a sealed page does not change with its rows', () => {
  const site = stored(1e6)
  site.set('a', 'first')
  site.store()
  const before = [...site.pages.values()].map(String)
  site.set('a', 'other')
  expect(site.tree.get('a')).toBe('other')
  expect([...site.pages.values()].map(String)).toEqual(before)
})

test('a leaf passes its buffer on when it grows, is emptied or is evicted', () => {
  const allocated = new Set<Uint8Array>()
  const site = stored(100_000, length => {
    const bytes = utf8.allocate(length)
    // The buffers of inner pages and of keys are smaller.
    if (length > 2_000) allocated.add(bytes)
    return bytes
  })
  for (let i = 10_000; i < 15_000; i++) {
    site.set(`kept${i}`, 'v'.repeat(50))
    site.set(`waiting${i}`, 'v'.repeat(50))
    site.set(`waiting${i - 300}`, '')
    if (i % 30 > 0) continue
    site.store()
    for (const page of site.pages.values()) allocated.delete(page)
    site.cache.trim()
  }
  expect([...allocated].reduce((sum, { length }) => sum + length, 0)).toBeLessThan(150_000)
  expect([...allocated].some(bytes => bytes.length > 0 && bytes.every(byte => byte === 0xff))).toBe(
    true,
  )
})

test('steady work on the leaves allocates few buffers', () => {
  let count = 0
  const site = stored(4_000_000, length => {
    if (length > 2_000) count += 1
    return utf8.allocate(length)
  })
  for (let i = 100_000; i < 150_000; i++) {
    site.set(`waiting${i}`, 'v'.repeat(50))
    site.set(`waiting${i - 1_000}`, '')
  }
  expect(site.tree.root.pageCount).toBeGreaterThan(200)
  expect(count).toBeLessThan(30)
})

test('the logged changes, and the rows logged again in parts, give the same table', () => {
  const [leader, follower, late] = [stored(1e6), stored(1e6), stored(1e6)]
  for (let i = 0; i < 3_000; i++) {
    applyChanges(follower.tree, leader.set(`k${i % 1_100}é`, 'ü'.repeat(i % 90)))
  }
  const rows = new Rows(leader.tree)
  for (let key: string | undefined = ''; key !== undefined;) {
    key = rows.relog(key, 5_000)
    applyChanges(late.tree, rows.takeChanges())
  }
  const all = scanned(leader.tree, 'scan', '', '~')
  expect(all.length).toBeGreaterThan(1_000)
  expect(scanned(follower.tree, 'scan', '', '~')).toEqual(all)
  expect(scanned(late.tree, 'scan', '', '~')).toEqual(all)
})

test('fields keep any integer and any text', () => {
  const integers = [0, 1, -1, 15, 16, -17, 2 ** 31, -(2 ** 41), 2 ** 48 - 1]
  const texts = ['', 'plain', '"quoted"', 'a\tb\nc', 'ü😀', '\ud800', 'back\\slash']
  const rows = new Rows(stored(1e6).tree)
  rows.setFields('j', integers, texts)
  const reader = new FieldReader(rows.get('j')!)
  expect(integers.map(() => reader.integer())).toEqual(integers)
  expect(texts.map(() => reader.text())).toEqual(texts)
})

test('keys that ascend before a large row leave full pages', () => {
  const site = stored(1e6)
  site.set('z', 'v'.repeat(5_000))
  for (let i = 0; i < 2_560; i++) site.set(`${i}`.padStart(6, '0'), '1')
  site.store()
  expect(site.pages.size).toBeLessThan(15)
})

test('keys that ascend under several prefixes leave full pages', () => {
  const site = stored(1e6)
  for (let i = 0; i < 12_800; i++) {
    for (const prefix of 'abc') site.set(prefix + `${i}`.padStart(6, '0'), '1')
  }
  site.store()
  expect(site.pages.size).toBeLessThan(3 * 55)
})

test('no page has a deleted key once the bounds are renewed, while rows change', () => {
  const random = seededRandom(1)
  const site = stored(20_000)
  const keyOf = (owner: string) => `${random.below(1e9)} ${owner}`.padEnd(900, '.')
  const keys = Array.from({ length: 1_500 }, () => keyOf(random.pick(['gone', 'gone', 'kept'])))
  const kept = keys.filter(key => key.includes('kept'))
  const hasDeleted = () => [...site.pages.values()].some(page => Buffer.from(page).includes('gone'))
  for (const key of keys) site.set(key, '1')
  for (const key of keys) if (key.includes('gone')) site.set(key, '')
  site.reopen()
  expect(hasDeleted()).toBe(true)
  for (let next = site.tree.renewBounds('', 2); next; next = site.tree.renewBounds(next, 2)) {
    kept.push(keyOf('kept'), keyOf('kept'))
    for (const key of kept.slice(-2)) site.set(key, '1')
    site.set(kept.shift() as string, '')
    site.store()
    site.cache.trim()
  }
  site.reopen()
  expect(hasDeleted()).toBe(false)
  expect(kept.filter(key => site.tree.get(key) !== '1')).toEqual([])
  expect(scanned(site.tree, 'scan', '', '~').map(([key]) => key)).toEqual(kept.sort())
})
