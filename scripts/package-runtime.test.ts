// Checks that the polyfills injected by the build behave like this Node version's built-ins.

import { expect, test } from 'vitest'
import { AsyncStack, SyncStack } from './package/runtime/disposable-stacks.ts'
import { groupBy } from './package/runtime/group-by.ts'
import { promiseTry, withResolvers } from './package/runtime/promises.ts'

type AnyStack = Pick<AsyncStack, 'adopt' | 'defer' | 'disposed' | 'use'> & { move(): AnyStack }

/**
 * Records all observable effects of moving a stack that has two failing resources and disposing of
 * it twice.
 */
async function traceOf(empty: object): Promise<unknown[]> {
  const stack = empty as AnyStack
  const trace: unknown[] = []
  const failing = (name: string) => (): void => {
    trace.push(name)
    throw name
  }
  stack.defer(failing('first'))
  trace.push(stack.use(undefined), stack.disposed)
  stack.use({ [Symbol.dispose]: () => void trace.push('second') })
  stack.adopt('third', name => failing(name)())
  const moved = stack.move()
  trace.push(stack.disposed, moved.disposed)
  expect(() => stack.defer(() => {})).toThrow(ReferenceError)
  for (const each of [stack, moved, moved]) {
    try {
      await using _ = each as unknown as Disposable
    } catch (caught) {
      const { name, error, suppressed } = caught as SuppressedError
      trace.push({ name, error, suppressed })
    }
    trace.push(each.disposed)
  }
  return trace
}

test('the disposable stack polyfills behave like the built-in ones', async () => {
  expect(await traceOf(new SyncStack())).toEqual(await traceOf(new DisposableStack()))
  expect(await traceOf(new AsyncStack())).toEqual(await traceOf(new AsyncDisposableStack()))
})

test('an async stack starts disposing synchronously, and awaits each resource in order', async () => {
  for (const stack of [new AsyncStack(), new AsyncDisposableStack()]) {
    const trace: string[] = []
    const gate = withResolvers<void>()
    stack.defer(() => void trace.push('first'))
    stack.defer(() => {
      trace.push('second')
      return gate.promise
    })
    const disposed = stack.disposeAsync()
    expect(trace).toEqual(['second'])
    gate.resolve()
    await disposed
    expect(trace).toEqual(['second', 'first'])
  }
})

test('groupBy and promiseTry behave like Map.groupBy and Promise.try', async () => {
  const keyOf = (word: string, index: number): number => word.length + (index % 2)
  const words = new Set(['a', 'bb', 'cc', 'd'])
  expect([...groupBy(words, keyOf)]).toEqual([...Map.groupBy(words, keyOf)])
  expect(await promiseTry(Math.max, 1, 2)).toBe(2)
  await expect(promiseTry(JSON.parse, '{')).rejects.toThrow(SyntaxError)
})
