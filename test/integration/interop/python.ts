// Installs Python packages in `.cache`.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { execute } from '@klamm/base/fixture'
import { run } from './applications/jvm.ts'

/** Installs a requirement such as `name==1.0` once, and resolves with its directory. */
export async function installPythonPackage(requirement: string): Promise<string> {
  // A native module loads only in the version of Python that it was built for.
  const printTag = 'import sys; print(sys.implementation.cache_tag)'
  const tag = (await execute('python3', ['-c', printTag])).stdout.trim()
  const target = join(import.meta.dirname, '../../../.cache', tag, requirement)
  const install = ['-m', 'pip', 'install', '--quiet', '--target', target, requirement]
  if (!existsSync(target)) await run('python3', install)
  return target
}
