// Builds the test libraries that are loaded with LD_PRELOAD to observe or alter a program's system
// calls.

import { spawnSync } from 'node:child_process'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'

/**
 * Compiles a C file into a shared library in `directory`, and returns its path. Returns undefined
 * if the platform is not Linux or the compilation fails, in which case the compiler prints why.
 */
export function compilePreloaded(source: URL, directory: string): string | undefined {
  if (process.platform !== 'linux') return undefined
  const file = fileURLToPath(source)
  const library = join(directory, basename(file).replace(/\.c$/, '.so'))
  const args = ['-std=gnu23', '-shared', '-fPIC', '-O1', '-o', library, file, '-ldl']
  const { status } = spawnSync('cc', args, { stdio: ['ignore', 'ignore', 'inherit'] })
  return status === 0 ? library : undefined
}
