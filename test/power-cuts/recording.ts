// Records and parses the file operations of a process in one directory, in order, using
// `recorder.c`.

import { readFileSync } from 'node:fs'
import { spawn } from '@klamm/base/fixture'
import { compilePreloaded } from '../../scripts/hosts/preloaded.ts'

/**
 * `number` is the event's sequence number. Paths are relative to the recorded directory, whose own
 * path is ''.
 */
export type DiskEvent = { readonly number: number; readonly path: string } & (
  | { readonly kind: 'write'; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: 'resize'; readonly length: number }
  | { readonly kind: 'flush' | 'create' | 'makeDirectory' | 'remove' }
  /**
   * A flush has completed: all writes before the event numbered `flush` are durable. If
   * `isSingleWrite` is true, only the write with that number is.
   */
  | { readonly kind: 'flushed'; readonly flush: number; readonly isSingleWrite: boolean }
  | { readonly kind: 'rename'; readonly to: string }
)

const kinds = [
  undefined,
  'write',
  'flush',
  'flushed',
  'resize',
  'create',
  'makeDirectory',
  'rename',
  'remove',
] as const

const headerBytes = 32

/** Compiles the recorder into `directory`. Returns undefined if it cannot be compiled. */
export function compileRecorder(directory: string): string | undefined {
  return compilePreloaded(new URL('./recorder.c', import.meta.url), directory)
}

/**
 * Runs Node with `args`, and returns its operations on the files below `root`. Rejects if the
 * process fails.
 */
export async function record(
  recorder: string,
  root: string,
  args: readonly string[],
): Promise<readonly DiskEvent[]> {
  const file = `${root}.recorded`
  const child = spawn(process.execPath, args, {
    env: { ...process.env, LD_PRELOAD: recorder, RECORD_ROOT: root, RECORD_FILE: file },
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  const code = await new Promise(resolve => child.once('exit', (...how) => resolve(how.join(' '))))
  if (code !== '0 ') throw new Error(`node ${args.join(' ')} exited with ${code}`)
  return readRecording(readFileSync(file))
}

export function readRecording(recorded: Uint8Array): readonly DiskEvent[] {
  const view = new DataView(recorded.buffer, recorded.byteOffset, recorded.byteLength)
  const text = new TextDecoder()
  const events: DiskEvent[] = []
  for (let at = 0; at < recorded.length;) {
    const kind = kinds[view.getUint32(at, true)]
    const pathBytes = view.getUint32(at + 4, true)
    const about = Number(view.getBigUint64(at + 8, true))
    const offset = Number(view.getBigUint64(at + 16, true))
    const length = Number(view.getBigUint64(at + 24, true))
    at += headerBytes
    const path = text.decode(recorded.subarray(at, at + pathBytes))
    at += pathBytes
    const bytes = recorded.subarray(at, at + length)
    at += length
    const event = { number: events.length + 1, path }
    if (kind === undefined) throw new Error(`recorded event ${event.number} has an unknown kind`)
    if (kind === 'write') events.push({ ...event, kind, offset, bytes })
    else if (kind === 'resize') events.push({ ...event, kind, length: offset })
    else if (kind === 'rename') events.push({ ...event, kind, to: text.decode(bytes) })
    else if (kind === 'flushed')
      events.push({ ...event, kind, flush: about, isSingleWrite: offset === 1 })
    else events.push({ ...event, kind })
  }
  return events
}
