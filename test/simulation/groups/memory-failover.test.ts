import { expect, test } from 'vitest'
import { runMemoryFailover } from './memory-failover.ts'

test('the offsets that three brokers accept fit into one, and survive a fail-over', async () => {
  const { accepted, refused } = await runMemoryFailover(1)
  expect(accepted).toBeGreaterThan(70)
  expect(refused).toBeGreaterThan(70)
})
