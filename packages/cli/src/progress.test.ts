// What is left when a command that waits for the cluster is ended.

import { afterEach, expect, test, vi } from 'vitest'
import { progressOf, reassignmentsContinueNotice } from './progress.ts'

afterEach(() => vi.restoreAllMocks())

test('Ctrl-C ends the wait, says what goes on, and does not pass for success', () => {
  const exit = vi.spyOn(process, 'exit').mockImplementation(() => undefined as never)
  const said = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  const before = process.listenerCount('SIGINT')
  {
    using _progress = progressOf('draining broker 4', reassignmentsContinueNotice)
    process.emit('SIGINT')
  }
  expect(exit).toHaveBeenCalledWith(130)
  expect(said).toHaveBeenCalledWith(`${reassignmentsContinueNotice}\n`)
  expect(process.listenerCount('SIGINT')).toBe(before)
})
