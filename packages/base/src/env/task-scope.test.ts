// Tests the guarantees that a task scope gives for the tasks that it owns.

import { expect, test } from 'vitest'
import { TaskScope } from './task-scope.ts'

test('disposal aborts the work and waits until it has ended', async () => {
  const failures: unknown[] = []
  const scope = new TaskScope((task, error) => failures.push([task, error]))
  const release = Promise.withResolvers<void>()
  const seen: string[] = []
  scope.spawn('worker', async signal => {
    await new Promise<void>(resolve => signal.addEventListener('abort', () => resolve()))
    seen.push('aborted')
    await release.promise
    seen.push('ended')
    throw new Error('in consequence of the abort')
  })
  const disposed = scope[Symbol.asyncDispose]().then(() => seen.push('disposed'))
  await Promise.resolve()
  release.resolve()
  await disposed
  expect(seen).toEqual(['aborted', 'ended', 'disposed'])
  expect(failures).toEqual([])
})

test('reports a failed task to the scope’s failure callback', async () => {
  const failures: unknown[] = []
  const scope = new TaskScope((task, error) => failures.push([task, error]))
  const error = new Error('broken')
  scope.spawn('worker', () => Promise.reject(error))
  await Promise.resolve()
  await scope[Symbol.asyncDispose]()
  expect(failures).toEqual([['worker', error]])
})

test('does not start tasks after disposal', async () => {
  const scope = new TaskScope(() => {})
  await scope[Symbol.asyncDispose]()
  let isStarted = false
  scope.spawn('late', async () => {
    isStarted = true
  })
  expect(isStarted).toBe(false)
})
