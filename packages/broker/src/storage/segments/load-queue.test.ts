import { expect, test, vi } from 'vitest'
import { settled } from '../../testing/turns.ts'
import { MemoryEngine } from '../engine/memory-engine.ts'
import { type Load, LoadQueue } from './load-queue.ts'

test('a load that throws fails the store, and its task’s readers are woken all the same', async () => {
  const [onFailure, onLoad] = [vi.fn(), vi.fn()]
  const engine = new MemoryEngine()
  const queue = new LoadQueue(engine, { readThreads: 1, onFailure })
  const add = (step: Load['step']) =>
    queue.add({
      log: { loads: [] },
      costBytes: 1,
      step,
      waiting: new Set([onLoad]),
    } as unknown as Load)
  const damage = new Error('a damaged index page')
  add(() => {
    throw damage
  })
  add(() => [])
  await settled()
  add(() => [])
  await settled()
  expect(onFailure.mock.calls).toEqual([[damage]])
  expect(onLoad).toHaveBeenCalledTimes(3)
})
