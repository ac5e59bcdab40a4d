// Runs the klamm command in this process, and captures its output and exit code.

import { vi } from 'vitest'
import { run } from '../../packages/cli/src/run.ts'

export interface Ended {
  readonly code: number
  /** Standard output and standard error. */
  readonly out: string
  readonly err: string
}

export async function klamm(...args: readonly string[]): Promise<Ended> {
  const written = { out: '', err: '' }
  const into = (name: 'out' | 'err') => (chunk: unknown) => {
    written[name] += `${chunk}`
    return true
  }
  const streams = [
    vi.spyOn(process.stdout, 'write').mockImplementation(into('out')),
    vi.spyOn(process.stderr, 'write').mockImplementation(into('err')),
  ]
  try {
    const code = await run(args)
    return { code, ...written }
  } finally {
    for (const stream of streams) stream.mockRestore()
  }
}
