// Where a broker's reads come from: the page cache, this machine's disk, or the model in volume.c.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { loadGlibc } from '@klamm/base/glibc'

export const sources = ['cached', 'disk', 'volume'] as const
export type Source = (typeof sources)[number]

export class Volume {
  /** For the processes that read through the model. */
  readonly env: NodeJS.ProcessEnv
  readonly #control: string

  private constructor(library: string, control: string) {
    this.#control = control
    this.env = { ...process.env, LD_PRELOAD: library, KLAMM_BENCH_VOLUME: control }
  }

  /** Compiles the model into `directory`. It starts switched off. */
  static build(directory: string): Volume {
    const [library, control] = [join(directory, 'volume.so'), join(directory, 'volume.control')]
    const flags = ['-std=gnu23', '-shared', '-fPIC', '-O2', '-U_FORTIFY_SOURCE']
    execFileSync('cc', [...flags, '-o', library, join(import.meta.dirname, 'volume.c'), '-ldl'])
    writeFileSync(control, new BigInt64Array(3))
    return new Volume(library, control)
  }

  /** What the model has delayed so far, in all processes. */
  get counts(): { readonly reads: number; readonly bytes: number } {
    const at = (offset: number) => Number(readFileSync(this.#control).readBigInt64LE(offset))
    return { reads: at(8), bytes: at(16) }
  }

  /** Warms or evicts the files below `directory`. Disposing the result switches the model off. */
  async readFrom(
    source: Source,
    directory: string,
    { hasManyFiles = false } = {},
  ): Promise<Disposable> {
    if (hasManyFiles) await prepareAll(directory, source)
    else await (source === 'cached' ? forFiles(directory, 'cat', '{}', '+') : evict(directory))
    this.#switch(source === 'volume')
    return { [Symbol.dispose]: () => this.#switch(false) }
  }

  #switch(isOn: boolean): void {
    writeFileSync(this.#control, BigInt64Array.of(BigInt(isOn)), { flag: 'r+' })
  }
}

/** Linux keeps the pages that are dirty, or mapped by a process. */
export async function evict(directory: string): Promise<void> {
  await forFiles(directory, 'sync', '{}', '+')
  await forFiles(directory, 'dd', 'if={}', 'iflag=nocache', 'count=0', ';')
}

/**
 * Includes small files, and starts no process for each. Kafka's indexes are left out: they are
 * mapped, and each has 10 MB of holes.
 */
async function prepareAll(directory: string, source: Source): Promise<void> {
  const advise = loadGlibc()?.func('int posix_fadvise(int, long, long, int)')
  if (advise === undefined) throw new Error('evicting files needs glibc and koffi')
  const dontNeed = 4
  await once(spawn('sync', ['--file-system', directory]), 'exit')
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || /\.(time)?index$/.test(entry.name)) continue
    // Brokers delete files meanwhile.
    await using file = await open(join(entry.parentPath, entry.name)).catch(error => {
      if (error.code !== 'ENOENT') throw error
      return undefined
    })
    if (source === 'cached') await file?.readFile()
    else if (file !== undefined) advise(file.fd, 0, 0, dontNeed)
  }
}

/** Ignores the exit code, because brokers delete files meanwhile. */
async function forFiles(directory: string, ...command: string[]): Promise<void> {
  const args = [directory, '-type', 'f', '-size', '+16k', '-exec', ...command]
  await once(spawn('find', args, { stdio: 'ignore' }), 'exit')
}
