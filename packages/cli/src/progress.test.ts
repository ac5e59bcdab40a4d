// Tests interrupting a command that is waiting for the cluster.

import { afterEach, expect, test, vi } from 'vitest'
import { progressOf, reassignmentsContinueNotice } from './progress.ts'

afterEach(() => vi.restoreAllMocks())

test('Ctrl-C stops waiting, prints that the operation continues, and exits with code 130', () => {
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
