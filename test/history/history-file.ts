// A history file. Events are appended as they happen, and the file can be read repeatedly.

import { closeSync, createReadStream, openSync, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { HistoryEvent } from './event.ts'

/** The number of lines that are buffered for one write. */
const linesAtOnce = 100

export class HistoryFile implements Disposable {
  readonly path: string
  readonly #file: number
  #lines: string[] = []

  constructor(path: string) {
    this.path = path
    this.#file = openSync(path, 'w')
  }

  add(event: HistoryEvent): void {
    this.#lines.push(JSON.stringify(event))
    if (this.#lines.length >= linesAtOnce) this.flush()
  }

  flush(): void {
    if (this.#lines.length > 0) writeSync(this.#file, `${this.#lines.join('\n')}\n`)
    this.#lines = []
  }

  [Symbol.dispose](): void {
    this.flush()
    closeSync(this.#file)
  }
}

/** Skips a last line that is incomplete because the writer crashed. */
export async function* readHistory(path: string): AsyncGenerator<HistoryEvent> {
  const lines = createInterface({
    input: createReadStream(path),
    crlfDelay: Number.POSITIVE_INFINITY,
  })
  for await (const line of lines) {
    if (line.endsWith('}')) yield JSON.parse(line)
  }
}
