// Where a broker's reads come from: the page cache, this machine's disk, or the model in volume.c.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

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
    const flags = ['-shared', '-fPIC', '-O2', '-U_FORTIFY_SOURCE']
    execFileSync('cc', [...flags, '-o', library, join(import.meta.dirname, 'volume.c'), '-ldl'])
    writeFileSync(control, new BigInt64Array(2))
    return new Volume(library, control)
  }

  /** The reads of all processes that the model has delayed so far. */
  get reads(): number {
    return Number(readFileSync(this.#control).readBigInt64LE(8))
  }

  /** Warms or evicts the files below `directory`. Disposing the result switches the model off. */
  async readFrom(source: Source, directory: string): Promise<Disposable> {
    await (source === 'cached' ? forFiles(directory, 'cat', '{}', '+') : evict(directory))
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

/** Ignores the exit code, because brokers delete files meanwhile. */
async function forFiles(directory: string, ...command: string[]): Promise<void> {
  const args = [directory, '-type', 'f', '-size', '+16k', '-exec', ...command]
  await once(spawn('find', args, { stdio: 'ignore' }), 'exit')
}
