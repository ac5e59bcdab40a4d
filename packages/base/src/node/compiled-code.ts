// Loads the JavaScript files of a Klamm release build, using our own V8 code cache.
//
// Node's compile cache stores only the code that V8 compiles while a file loads. But V8 compiles
// most functions later, on their first call. Compiling those functions takes a fifth of a broker's
// startup time. So we save our cache a few seconds after startup, when V8 has compiled those
// functions too.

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
import NodeModule, { createRequire } from 'node:module'
import { dirname, join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cachedDataVersionTag, deserialize, serialize } from 'node:v8'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import { openCompileCache } from './compile-cache.ts'
import { isBun } from './is-bun.ts'
import { withDefaultV8Flags } from './own-process.ts'
import { setTimeout } from './real-time.ts'
import { systemCode } from './socket-errors.ts'

/** A file's cached code, with a checksum of its source. V8 itself checks only the source length. */
interface Compiled {
  readonly sourceCrc: number
  readonly code: Uint8Array
}

interface CodeCache {
  /**
   * How many runs of the program have added code to this cache. A run that exits before
   * `saveAfterMs` does not count, because it may have failed before it executed much code.
   */
  readonly wholeRuns: number
  readonly flags: number
  /** Keyed by path. */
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
/**
 * The size of the buffer for reading source files. It exceeds the size of the largest file in a
 * Klamm release.
 */
const readBufferBytes = 2 * 1024 * 1024

/**
 * The code cache is updated during this many runs of the program. One run would miss some code,
 * because a broker does not become the controller or a partition leader in every run.
 */
export const learningRuns = 5

/** How long after startup we save the code cache. By then, a broker has served some requests. */
const saveAfterMs = 5_000

/**
 * Runs the CommonJS file at the absolute path `path`. Uses the code cache for that file and for the
 * files that it requires from the same directory. All these files must be ASCII. Call this once,
 * from the entry file of a process or thread.
 */
export function start(path: string): void {
  // Node applies source maps only to the files that its own loader has loaded. Bun has no V8.
  if (process.sourceMapsEnabled || isBun) {
    createRequire(path)(path)
    return
  }
  const files = new CompiledFiles(cachePathFor(path))
  const saveOnExit = (): void => files.saveCache(false)
  // Save the cache once, after a delay. If we waited until the process exits, V8 might already have
  // discarded the bytecode of functions that are no longer in use.
  const timer = setTimeout(() => {
    process.off('exit', saveOnExit)
    files.saveCache(true)
  }, saveAfterMs)
  timer.unref()
  process.once('exit', saveOnExit)
  files.load(path)
}

/**
 * The path of the cache file, or undefined if caching is off. Each command has its own file,
 * because each runs different code.
 */
function cachePathFor(path: string): string | undefined {
  const directory = openCompileCache()
  if (directory === undefined) return undefined
  const [, , command = ''] = process.argv
  const name = /^[a-z]+$/.test(command) ? `-${command}` : ''
  // Include the checksum of this source file in the cache file's name, because another version of
  // this source file may use a different cache format.
  const own = crc32(readFileSync(fileURLToPath(import.meta.url)))
  return join(directory, 'klamm', `${crc32(path, own).toString(16)}${name}`)
}

export class CompiledFiles {
  readonly #cachePath: string | undefined
  readonly #cache: CodeCache
  readonly #loaded = new Map<string, { readonly script: Script; readonly sourceCrc: number }>()
  /** Node's `require` functions, cached by directory because they are slow to create. */
  readonly #requires = new Map<string, NodeJS.Require>()
  /** V8 accepts cached code only if it was compiled with the same flags. */
  readonly #flags = cachedDataVersionTag()
  #hasNewCode = false
  /** A reusable buffer for reading files. */
  #buffer: WeakRef<Buffer> | undefined

  constructor(cachePath: string | undefined) {
    this.#cachePath = cachePath
    this.#cache = (cachePath === undefined ? undefined : readCache(cachePath)) ?? {
      wholeRuns: 0,
      flags: this.#flags,
      files: new Map(),
    }
  }

  load(path: string): unknown {
    const directory = dirname(path)
    const others = this.#requires.getOrInsertComputed(directory, () => createRequire(path))
    // Node's own loader may load this file too, as a library or for a worker thread. Share Node's
    // module cache, so that the file is not loaded twice.
    const known = others.cache[path]
    if (known !== undefined) return known.exports
    const { script, sourceCrc } = this.#compile(path)
    const module = new NodeModule(path)
    module.filename = path
    others.cache[path] = module
    const require = (name: string): unknown => {
      if (!name.startsWith('./')) return others(name)
      // Avoid `join`: hundreds of calls would make V8 spend time optimizing it.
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
    const source = this.#readWrappedSource(path)
    const sourceCrc = crc32(source)
    const kept = this.#cache.files.get(path)
    this.#cache.files.delete(path)
    const cachedData = kept?.sourceCrc === sourceCrc ? kept.code : undefined
    const options = { filename: path, ...(cachedData === undefined ? {} : { cachedData }) }
    const script = new Script(source.toString('latin1'), options)
    if (cachedData === undefined || script.cachedDataRejected === true) this.#hasNewCode = true
    return { script, sourceCrc }
  }

  /**
   * Returns the file's source wrapped in a function, in a buffer that is valid until the next call.
   * Using a string instead of a buffer would copy the source three times.
   */
  #readWrappedSource(path: string): Buffer {
    const file = openSync(path, 'r')
    try {
      const end = head.length + fstatSync(file).size
      let buffer = this.#buffer?.deref()
      if (buffer === undefined || buffer.length < end + foot.length) {
        buffer = Buffer.allocUnsafeSlow(Math.max(end + foot.length, readBufferBytes))
        this.#buffer = new WeakRef(buffer)
      }
      let at = buffer.write(head)
      for (let read = 1; read > 0 && at < end; at += read) {
        read = readSync(file, buffer, at, end - at, null)
      }
      return buffer.subarray(0, at + buffer.write(foot, at))
    } finally {
      closeSync(file)
    }
  }

  /** Saves the code cache. Files that are loaded after the save are recompiled at every start. */
  saveCache(isWhole: boolean): void {
    if (this.#cachePath === undefined) return
    if (!this.#hasNewCode && (this.#cache.wholeRuns >= learningRuns || !isWhole)) return
    // Retain the cache entries of files that this run did not load, because another program with
    // the same entry file may need them. Drop the entries of files that no longer exist.
    const files = new Map([...this.#cache.files].filter(([path]) => existsSync(path)))
    const compile = (): void => {
      if (cachedDataVersionTag() !== this.#flags) return
      for (const [path, { script, sourceCrc }] of this.#loaded) {
        files.set(path, { sourceCrc, code: script.createCachedData() })
      }
    }
    if (cachedDataVersionTag() === this.#flags) compile()
    else withDefaultV8Flags(compile)
    const wholeRuns = (this.#hasNewCode ? 0 : this.#cache.wholeRuns) + (isWhole ? 1 : 0)
    const ours = { wholeRuns, flags: this.#flags, files }
    if (files.size > 0 && !shouldKeepTheirs(readCache(this.#cachePath), ours))
      writeCache(this.#cachePath, ours)
  }
}

/**
 * Whether to keep the cache that another process wrote (`theirs`) instead of overwriting it. If
 * several processes start at the same time, the largest cache is kept.
 */
function shouldKeepTheirs(theirs: CodeCache | undefined, ours: CodeCache): boolean {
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

function readCache(cachePath: string): CodeCache | undefined {
  const bytes = ignoringSystemErrors(() => readFileSync(cachePath))
  if (bytes === undefined || bytes.length < crcBytes) return undefined
  const content = bytes.subarray(crcBytes)
  // Verify the checksum here, because V8 would execute corrupt code without checking it.
  if (crc32(content) !== bytes.readUInt32LE()) return undefined
  return deserialize(content) as CodeCache
}

function writeCache(cachePath: string, kept: CodeCache): void {
  const content = serialize(kept)
  const bytes = Buffer.alloc(crcBytes + content.length)
  bytes.writeUInt32LE(crc32(content))
  bytes.set(content, crcBytes)
  // Write to a temporary file and then rename it, because other processes and threads may write the
  // cache concurrently.
  const written = `${cachePath}.${process.pid}.${process.hrtime.bigint()}`
  ignoringSystemErrors(() => {
    mkdirSync(dirname(cachePath), { recursive: true })
    try {
      writeFileSync(written, bytes)
      renameSync(written, cachePath)
    } finally {
      rmSync(written, { force: true })
    }
  })
}

/** Ignores system errors. The cache is optional: without it, startup is only slower. */
function ignoringSystemErrors<T>(work: () => T): T | undefined {
  try {
    return work()
  } catch (error) {
    if (systemCode(error) === undefined) throw error
    return undefined
  }
}
