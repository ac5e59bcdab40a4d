import { expect, test, vi } from 'vitest'
import { lazyContext } from './lazy-context.ts'

test('contexts share their getters, and read a member only when it is used or copied', () => {
  const read = vi.fn(() => 1)
  const [first, second] = [lazyContext({ signal: read }), lazyContext({ signal: () => 2 })]
  const getterOf = (context: object) => Object.getOwnPropertyDescriptor(context, 'signal')?.get
  expect(getterOf(first)).toBe(getterOf(second))
  expect(read).not.toHaveBeenCalled()
  expect([{ ...first }, second.signal]).toEqual([{ signal: 1 }, 2])
})
