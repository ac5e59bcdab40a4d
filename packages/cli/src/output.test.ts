// What people see of names that somebody has made to be seen.

import { expect, test, vi } from 'vitest'
import { printJson, printRows, printStatus } from './output.ts'

function printed(print: () => void): string {
  const chunks: string[] = []
  const take = (chunk: string | Uint8Array): boolean => chunks.push(`${chunk}`) > 0
  const streams = [process.stdout, process.stderr].map(stream => {
    return vi.spyOn(stream, 'write').mockImplementation(take)
  })
  try {
    print()
  } finally {
    for (const stream of streams) stream.mockRestore()
  }
  return chunks.join('')
}

test('no name does anything to the terminal, nor looks like another line', () => {
  // Sets the title of the window, in two ways; then goes up and writes over it.
  const name = 'a\x1b]0;root\x07\x9d0;root\x9c\r\nb'
  const shown = 'a\\u001b]0;root\\u0007\\u009d0;root\\u009c\\u000d'
  const columns = [{ title: 'GROUP', cell: (row: string) => row }]
  const table = printed(() => printRows({ format: 'table' }, [name], columns))
  expect(table).toContain(`${shown}\\u000ab`)
  expect(printed(() => printStatus(name))).toBe(`${shown}\nb\n`)
  const json = printed(() => printJson({ name }))
  expect(json).not.toMatch(/(?!\n)\p{Cc}/u)
  expect(JSON.parse(json)).toEqual({ name })
})
