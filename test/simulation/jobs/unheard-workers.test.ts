import { test } from 'vitest'
import { simulateUnheardWorker } from './unheard-workers.ts'

test.each([
  { firstAfterMs: 0, everyMs: 20_000 },
  { firstAfterMs: 3_000, everyMs: 20_000 },
  { firstAfterMs: 0, everyMs: 8_000 },
])('restarts of the leader do not keep the job of a killed worker: %j', restarts =>
  simulateUnheardWorker(1, restarts),
)
