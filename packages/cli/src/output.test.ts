// Tests how the CLI prints names that were crafted to manipulate the terminal.

import { expect, test, vi } from 'vitest'
import { printFields, printJson, printRows, printStatus, reportLines, write } from './output.ts'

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

test('escapes names so that they cannot control the terminal or forge a table row', () => {
  // Sets the window title in two ways, then starts a new line with a carriage return and a line
  // feed.
  const name = 'a\x1b]0;root\x07\x9d0;root\x9c\r\nb'
  const shown = 'a\\u001b]0;root\\u0007\\u009d0;root\\u009c\\u000d'
  const columns = [{ title: 'GROUP', cell: (row: string) => row }]
  const table = printed(() => printRows({ format: 'table' }, [name], columns))
  expect(table).toContain(`${shown}\\u000ab`)
  for (const print of [printStatus, write]) {
    expect(printed(() => print(name, 'c\u2028\u202e'))).toBe(`${shown}\\nb\nc\\u2028\\u202e\n`)
  }
  const fields = printed(() => printFields({ format: 'table' }, { [name]: name }))
  expect(fields.split(`${shown}\\u000ab`)).toHaveLength(3)
  expect(reportLines('a\nb\n  c')).toEqual(['a', '  b', '  c'])
  const json = printed(() => printJson({ name }))
  expect(json).not.toMatch(/(?!\n)\p{Cc}/u)
  expect(JSON.parse(json)).toEqual({ name })
})
