// The file of `saveDeploySample`: ASCII JSON lines, between a header and a checksum. The checksum
// is that of the parsed lines, so other encodings and line ends do not change it.

import { Buffer } from 'node:buffer'
import { createHash } from 'node:crypto'
import { closeSync, openSync, readSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { ConfigError } from '@klamm/base/env'
import { strictDecoder } from '@klamm/base/node'
import type { Entry } from '@klamm/client/internal/deploy-check'

export type Line = Entry & { readonly queue: string }

export const omitsSimilar = 'the sample omits similar work'
const header = { format: 'klamm-deploy-sample', version: 1 }
/** A line holds the largest job with all its steps. The paths bound the memory for one queue. */
const limits = { lineLength: 64 * 1024 * 1024, paths: 10_000, depth: 4, chunkBytes: 64 * 1024 }

/** Keeps `perPath` jobs or states of each path, and counts the others. */
export async function* sampled(all: AsyncIterable<Line>, perPath: number): AsyncGenerator<Line> {
  const queues = new Map<string, { paths: Map<string, number>; alike: number; other: number }>()
  for await (const line of all) {
    const path = Number.isFinite(perPath) ? pathOf(line) : undefined
    const seen = queues.get(line.queue) ?? { paths: new Map(), alike: 0, other: 0 }
    queues.set(line.queue, seen)
    const count = seen.paths.get(path) ?? 0
    if (path === undefined) yield line
    else if (count >= perPath) seen.alike += 1
    else if (count === 0 && seen.paths.size >= limits.paths) seen.other += 1
    else {
      seen.paths.set(path, count + 1)
      yield line
    }
  }
  for (const [queue, { alike, other }] of queues) {
    if (alike > 0) yield { queue, type: 'note', count: alike, message: omitsSimilar }
    if (other > 0)
      yield { queue, type: 'unchecked', count: other, message: 'the sample omits further paths' }
  }
}

function pathOf(line: Line): string | undefined {
  const hashOf = (...parts: unknown[]): string =>
    createHash('sha256').update(JSON.stringify(parts)).digest('base64')
  if (line.type === 'state') return hashOf(shapeIn(line.value))
  if (line.type === 'passedOver') return hashOf(pathOf({ ...line.event, queue: line.queue }))
  if (line.type !== 'job') return undefined
  const { name, rules, replay, undo, data, steps = [] } = line.job
  const path = steps.map(step => [
    step.name,
    step.kind,
    step.order,
    !step.error,
    shapeIn(step.value),
  ])
  const version = line.minVersion ?? rules?.version
  const signals = line.signals?.map(([signal, value]) => [signal, shapeIn(value)])
  return hashOf(
    name,
    signals,
    line.status,
    !line.error,
    version,
    replay,
    undo ?? line.undos,
    shapeIn(data),
    path,
  )
}

function shapeIn(base64: string | null | undefined): unknown {
  const shapeOf = (value: unknown, depth: number): unknown => {
    if (value === null || typeof value === 'boolean') return value
    if (typeof value !== 'object' || depth === limits.depth) return typeof value
    const members = Object.entries(Array.isArray(value) ? value.slice(0, 1) : value)
    return members.map(([name, each]) => [name, shapeOf(each, depth + 1)])
  }
  try {
    return base64 && shapeOf(JSON.parse(Buffer.from(base64, 'base64').toString()), 0)
  } catch {
    return 'serialized'
  }
}

/** A failure leaves an earlier file as it is. */
export async function writeSample(file: string | URL, lines: AsyncIterable<Line>): Promise<void> {
  const path = typeof file === 'string' ? file : fileURLToPath(file)
  const temporary = `${path}.${process.pid}.tmp`
  const [descriptor, hash] = [openSync(temporary, 'wx', 0o600), createHash('sha256')]
  const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`
  const write = (value: object): string => {
    const text = JSON.stringify(value)
    writeFileSync(descriptor, `${text.replace(/[^ -~]/g, escaped)}\n`)
    return text
  }
  try {
    try {
      write(header)
      for await (const line of lines) hash.update(write(line))
      write({ sha256: hash.digest('hex') })
    } finally {
      closeSync(descriptor)
    }
    renameSync(temporary, path)
  } finally {
    rmSync(temporary, { force: true })
  }
}

/** Reads the file twice, so that no handler gets a job of a corrupt one. Throws ConfigError. */
export function* readSample(file: string | URL): Generator<Line> {
  try {
    for (const _ of verifiedLines(file));
    yield* verifiedLines(file)
  } catch (cause) {
    const problem = `cannot read the sample ${file}: ${(cause as Error).message}`
    throw new ConfigError(`${problem}; write it again with saveDeploySample`, { cause })
  }
}

function* verifiedLines(file: string | URL): Generator<Line> {
  const hash = createHash('sha256')
  let [number, part] = [0, 'header']
  for (const text of linesOf(file)) {
    number += 1
    if (text.trim() === '') continue
    const value = parsed(text, number)
    if (part === 'end') throw new Error(`line ${number} follows the checksum`)
    if (part === 'header') {
      if (value.format !== header.format) throw new Error('it lacks the header of a sample')
      if (value.version !== header.version) throw new Error('another release has written it')
      part = 'entries'
    } else if (value.sha256 === undefined) {
      hash.update(JSON.stringify(value))
      yield value
    } else if (value.sha256 === hash.digest('hex')) part = 'end'
    else throw new Error('its checksum does not match, so it was edited or is corrupt')
  }
  if (part !== 'end') throw new Error(part === 'header' ? 'it is empty' : 'it is truncated')
}

/** The checksum takes the place of a validation of each entry. */
function parsed(text: string, number: number): Line & Partial<typeof header & { sha256: string }> {
  try {
    return Object(JSON.parse(text.trim()))
  } catch {
    // The parser's message would quote users' data.
    throw new Error(`line ${number} is not valid JSON`)
  }
}

function* linesOf(file: string | URL): Generator<string> {
  const [descriptor, chunk] = [openSync(file, 'r'), Buffer.alloc(limits.chunkBytes)]
  const read = (): Buffer => chunk.subarray(0, readSync(descriptor, chunk))
  try {
    let [bytes, rest] = [read(), '']
    const decoder = strictDecoder(bytes)
    const decoded = (part: Buffer): string => {
      try {
        return decoder.decode(part, { stream: true })
      } catch {
        throw new Error('it is not valid UTF-8; save it as UTF-8')
      }
    }
    for (; bytes.length > 0; bytes = read()) {
      const lines = decoded(bytes).split(/\r\n?|\n/)
      lines[0] = rest + lines[0]
      rest = lines.pop() ?? ''
      if (rest.length > limits.lineLength) throw new Error('a line is longer than any job')
      yield* lines
    }
    yield rest
  } finally {
    closeSync(descriptor)
  }
}
