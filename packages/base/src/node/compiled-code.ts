// The files of a release, loaded together with what V8 has compiled of them.
//
// Node's compile cache keeps what is compiled while a file is loaded. Most functions are compiled
// when they are called first, though, which is a fifth of all that a broker does until it serves.
// So a few seconds after the start this keeps what has been compiled by then.

import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import NodeModule, { createRequire, getCompileCacheDir } from 'node:module'
import { dirname, join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cachedDataVersionTag, deserialize, serialize } from 'node:v8'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import { withoutCollecting } from './collector.ts'
import { openCompileCache } from './compile-cache.ts'
import { systemCode } from './socket-errors.ts'

/** What a file had when its code was compiled: V8 itself compares no more than its length. */
interface Compiled {
  readonly sourceCrc: number
  readonly code: Uint8Array
}

interface Kept {
  /** How many have added to it that ran for long enough; others may have ended by a failure. */
  readonly wholeRuns: number
  readonly flags: number
  /** By path. */
  readonly files: Map<string, Compiled>
}

type Wrapper = (
  exports: unknown,
  require: (name: string) => unknown,
  module: NodeModule,
  filename: string,
  directory: string,
) => void

const [head, foot] = ['(function(exports,require,module,__filename,__dirname){', '\n})']
/** More than the largest file of a release has. */
const usualRoomBytes = 2 * 1024 * 1024

/** So many add what they have needed: a broker is not the controller each time, nor a leader. */
export const learningRuns = 5

/** By then a broker has answered its first requests. */
const keepAfterMs = 5_000

/**
 * Runs a CommonJS file of ASCII characters, by its absolute path, and when it requires them those
 * beside it. To be called once, by the file that a process or a thread begins with.
 */
export function start(path: string): void {
  openCompileCache()
  const files = new CompiledFiles(placeFor(path))
  const keepEarly = (): void => files.keep(false)
  // Once, and not at the end: V8 forgets in time what is not called any more.
  const timer = setTimeout(() => {
    process.off('exit', keepEarly)
    files.keep(true)
  }, keepAfterMs)
  timer.unref()
  process.once('exit', keepEarly)
  files.load(path)
}

/** Most commands need something else compiled. Undefined: nothing is to be kept. */
function placeFor(path: string): string | undefined {
  const directory = getCompileCacheDir()
  if (directory === undefined) return undefined
  const [, , command = ''] = process.argv
  const name = /^[a-z]+$/.test(command) ? `-${command}` : ''
  // Another version of this file may write something else.
  const own = crc32(readFileSync(fileURLToPath(import.meta.url)))
  return join(directory, 'klamm', `${crc32(path, own).toString(16)}${name}`)
}

export class CompiledFiles {
  readonly #place: string | undefined
  readonly #kept: Kept
  readonly #loaded = new Map<string, { readonly script: Script; readonly sourceCrc: number }>()
  /** What Node would give a file, by directory: it takes its time to make one. */
  readonly #requires = new Map<string, NodeJS.Require>()
  /** V8 takes compiled code only from whoever had the same flags. */
  readonly #flags = cachedDataVersionTag()
  #hasNew = false
  /** Into which files are read. */
  #room: WeakRef<Buffer> | undefined

  constructor(place: string | undefined) {
    this.#place = place
    this.#kept = (place === undefined ? undefined : readKept(place)) ?? {
      wholeRuns: 0,
      flags: this.#flags,
      files: new Map(),
    }
  }

  load(path: string): unknown {
    const directory = dirname(path)
    const others = this.#requires.get(directory) ?? createRequire(path)
    this.#requires.set(directory, others)
    // Node's own register: what it loads by itself, as a library or a thread does, is there once.
    const known = others.cache[path]
    if (known !== undefined) return known.exports
    const { script, sourceCrc } = this.#compile(path)
    const module = new NodeModule(path)
    module.filename = path
    others.cache[path] = module
    const require = (name: string): unknown => {
      if (!name.startsWith('./')) return others(name)
      // Hundreds of times: `join` would run long enough for V8 to optimize it.
      const beside = directory + sep + name.slice('./'.length)
      return others.cache[beside]?.exports ?? this.load(beside)
    }
    try {
      const wrapper = script.runInThisContext() as Wrapper
      wrapper(module.exports, require, module, path, directory)
    } catch (error) {
      delete others.cache[path]
      throw error
    }
    module.loaded = true
    this.#loaded.set(path, { script, sourceCrc })
    return module.exports
  }

  #compile(path: string): { readonly script: Script; readonly sourceCrc: number } {
    const source = this.#wrapped(path)
    const sourceCrc = crc32(source)
    const kept = this.#kept.files.get(path)
    this.#kept.files.delete(path)
    const cachedData = kept?.sourceCrc === sourceCrc ? kept.code : undefined
    const options = { filename: path, ...(cachedData === undefined ? {} : { cachedData }) }
    const script = new Script(source.toString('latin1'), options)
    if (cachedData === undefined || script.cachedDataRejected === true) this.#hasNew = true
    return { script, sourceCrc }
  }

  /** The file as the body of a function, until the next call: a string would be copied thrice. */
  #wrapped(path: string): Buffer {
    const file = openSync(path, 'r')
    try {
      const end = head.length + fstatSync(file).size
      let room = this.#room?.deref()
      if (room === undefined || room.length < end + foot.length) {
        room = Buffer.allocUnsafeSlow(Math.max(end + foot.length, usualRoomBytes))
        this.#room = new WeakRef(room)
      }
      let at = room.write(head)
      for (let read = 1; read > 0 && at < end; at += read) {
        read = readSync(file, room, at, end - at, null)
      }
      return room.subarray(0, at + room.write(foot, at))
    } finally {
      closeSync(file)
    }
  }

  /** What is loaded later is compiled anew at each start. */
  keep(isWhole: boolean): void {
    if (this.#place === undefined) return
    if (!this.#hasNew && (this.#kept.wholeRuns >= learningRuns || !isWhole)) return
    // Also of files that other programs with the same beginning need; not of an earlier release.
    const files = new Map([...this.#kept.files].filter(([path]) => existsSync(path)))
    const compile = (): void => {
      if (cachedDataVersionTag() !== this.#flags) return
      for (const [path, { script, sourceCrc }] of this.#loaded) {
        files.set(path, { sourceCrc, code: script.createCachedData() })
      }
    }
    if (cachedDataVersionTag() === this.#flags) compile()
    else withoutCollecting(compile)
    const wholeRuns = (this.#hasNew ? 0 : this.#kept.wholeRuns) + (isWhole ? 1 : 0)
    const ours = { wholeRuns, flags: this.#flags, files }
    if (files.size > 0 && !hasMore(readKept(this.#place), ours)) writeKept(this.#place, ours)
  }
}

/** Of programs that have started together, the one counts that has needed most. */
function hasMore(theirs: Kept | undefined, ours: Kept): boolean {
  if (theirs?.flags !== ours.flags || theirs.wholeRuns < ours.wholeRuns) return false
  let moreBytes = 0
  for (const [path, { sourceCrc, code }] of ours.files) {
    const its = theirs.files.get(path)
    if (its?.sourceCrc !== sourceCrc) return false
    moreBytes += its.code.length - code.length
  }
  return moreBytes > 0
}

const crcBytes = 4

function readKept(place: string): Kept | undefined {
  const bytes = unlessRefused(() => readFileSync(place))
  if (bytes === undefined || bytes.length < crcBytes) return undefined
  const content = bytes.subarray(crcBytes)
  // V8 would run whatever it finds.
  if (crc32(content) !== bytes.readUInt32LE()) return undefined
  return deserialize(content) as Kept
}

function writeKept(place: string, kept: Kept): void {
  const content = serialize(kept)
  const bytes = Buffer.alloc(crcBytes + content.length)
  bytes.writeUInt32LE(crc32(content))
  bytes.set(content, crcBytes)
  // Other processes and threads may write it at the same time.
  const written = `${place}.${process.pid}.${process.hrtime.bigint()}`
  unlessRefused(() => {
    mkdirSync(dirname(place), { recursive: true })
    try {
      writeFileSync(written, bytes)
      renameSync(written, place)
    } finally {
      rmSync(written, { force: true })
    }
  })
}

/** Nothing depends on these files: without them a start takes longer. */
function unlessRefused<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (systemCode(error) === undefined) throw error
    return undefined
  }
}
