import { expect, test } from 'vitest'
import { type BackupFacts, healthOf } from './rule.ts'

const current: BackupFacts = { intervalMs: 10_000, pointMs: 1, ageMs: 0, problem: undefined }

test.each<[Partial<BackupFacts>, string | undefined]>([
  [{}, undefined],
  [{ ageMs: 60_000, problem: 'the controller changed' }, undefined],
  [{ ageMs: 61_000 }, 'the backup has made no restore point for 61 s'],
  [{ ageMs: 61_000, problem: 'denied' }, 'the backup has made no restore point for 61 s: denied'],
  [{ intervalMs: 100_000, ageMs: 200_000 }, undefined],
  [{ intervalMs: 100_000, ageMs: 201_000 }, 'the backup has made no restore point for 201 s'],
  [{ pointMs: undefined }, 'no restore point of the backup is known yet'],
  [{ damage: 'x is missing' }, 'the verification of the backup has failed: x is missing'],
  [
    { incomplete: 'y was unavailable' },
    'the newest restore point is incomplete: y was unavailable',
  ],
])('a backup with %o is reported as: %s', (facts, message) => {
  const backup = { ...current, ...facts }
  const health = healthOf({ controller: 'elected', brokers: [], partitions: {}, backup })
  expect(health.status).toBe(message === undefined ? 'healthy' : 'degraded')
  expect(health.reasons[0]?.message).toBe(message)
})
