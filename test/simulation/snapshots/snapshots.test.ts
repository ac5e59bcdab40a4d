import { test } from 'vitest'
import { checkSnapshots } from './checker.ts'

const seeds = Array.from({ length: Number(process.env.SNAPSHOT_SEEDS ?? 2) }, (_, i) => i + 1)

test.each(seeds)('copies and resets have exactly their snapshot, and leak nothing: seed %i', seed =>
  checkSnapshots(seed),
)
