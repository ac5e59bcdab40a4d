import { expect, test, vi } from 'vitest'
import { DeadLetterLog } from './dead-letters.ts'

test('a page is refused if the handled offsets would not fit a record', async () => {
  const enqueue = vi.fn(async () => ({}))
  const context = { name: 'mail', topics: {} }
  const log = new DeadLetterLog(context as never, { enqueue } as never, {} as never)
  const handled = Array.from({ length: 64_000 }, (_, i) => ({ start: 2 * i, end: 2 * i + 1 }))
  const state = { topicId: 'id', readUntil: 0, handled, pending: [] }
  const page = (offset: number) => [{ offset, key: null, value: null, headers: [] }] as never
  await expect(log.remover(state)(page(200_000))).rejects.toThrow(/mail.*900000 bytes/)
  expect(enqueue).not.toHaveBeenCalled()
  // Closing a gap shortens the list.
  await log.remover(state)(page(1))
  expect(enqueue).toHaveBeenCalledOnce()
})
