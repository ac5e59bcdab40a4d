// The releases, which the benchmarks can compare the checkout with.

import { checkOut, releaseCommits } from '../../../../scripts/checkout.ts'
import { klammIn } from './klamm.ts'
import type { System } from './system.ts'

export const lastRelease: System = released('release', () => [...releaseCommits().keys()].at(-1))

export function releaseOf(version: string): System {
  return released(version, () => version)
}

function released(name: string, versionOf: () => string | undefined): System {
  let system: System
  return {
    name,
    install() {
      const checkout = checkOut(releaseCommits().get(versionOf() ?? '') ?? '')
      system = klammIn(checkout, name, { isUnchanging: true })
      return system.install()
    },
    plan: (...given) => system.plan(...given),
  }
}
