import { seededRandom } from '@klamm/base'
import { expect, test } from 'vitest'
import { PageCache } from './page-cache.ts'
import { PageTree } from './page-tree.ts'

function stored(cacheBytes: number) {
  const pages = new Map<string, string>()
  const cache = new PageCache(cacheBytes)
  const read = (name: string) => pages.get(name)!
  const site = {
    pages,
    cache,
    tree: new PageTree(read, cache),
    store() {
      for (const [name, text] of site.tree.seal()) {
        if (text === null) pages.delete(name)
        else pages.set(name, text)
      }
    },
    reopen() {
      site.store()
      const { root } = site.tree
      site.tree.close()
      site.tree = new PageTree(read, cache, root)
    },
  }
  return site
}

function scanned(tree: PageTree, how: 'scan' | 'scanBack', from: string, to: string, limit = 1e9) {
  const rows: [string, string][] = []
  tree[how](from, to, (key, value) => rows.push([key, value]) < limit)
  return rows
}

test.each([1, 2, 3])(
  'behaves as a sorted map through checkpoints and evictions (seed %i)',
  seed => {
    const random = seededRandom(seed)
    const site = stored(20_000)
    const model = new Map<string, string>()
    // Long keys make the tree deep.
    const keyOf = () => random.pick(['a', 'b', 'c']) + `${random.below(1_500)}`.padEnd(600, 'ü')
    for (let i = 0; i < 12_000; i++) {
      const key = keyOf()
      if (random.float() < (i < 6_000 ? 0.8 : 0.05)) {
        const value = 'v'.repeat(random.below(200) === 0 ? 40_000 : 1 + random.below(50))
        site.tree.set(key, value)
        model.set(key, value)
      } else {
        site.tree.delete(key)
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
      const length = [...model].reduce((sum, [k, value]) => sum + k.length + value.length, 0)
      expect(site.tree.root.length).toBe(length)
    }
    for (const key of model.keys()) site.tree.delete(key)
    site.store()
    expect([...site.pages.values()]).toEqual(['L'])
    expect(site.cache.unstoredBytes).toBe(0)
  },
)

test('keys that ascend under several prefixes leave full pages', () => {
  const site = stored(1e6)
  for (let i = 0; i < 12_800; i++) {
    for (const prefix of 'abc') site.tree.set(prefix + `${i}`.padStart(6, '0'), '1')
  }
  site.store()
  expect(site.pages.size).toBeLessThan(3 * 110)
})
