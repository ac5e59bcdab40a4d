// The last release, which the benchmarks can compare the checkout with.

import { checkOut, releaseCommits } from '../../../../scripts/checkout.ts'
import { klammIn } from './klamm.ts'
import type { System } from './system.ts'

let released: System

export const lastRelease: System = {
  name: 'release',
  install() {
    const byVersion = new Intl.Collator('en', { numeric: true })
    const [, commit = ''] =
      [...releaseCommits()].sort(([a], [b]) => byVersion.compare(b, a))[0] ?? []
    released = klammIn(checkOut(commit), 'release')
    return released.install()
  },
  plan: (...given) => released.plan(...given),
}
