// Temporary directories with built packages and tools. Test files in different processes share
// them, and so do later runs.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { execute, keptDirectory } from '@klamm/base/fixture'
import { tryLockExclusive } from '@klamm/base/node'
import { filesBelow, readFile, repositoryRoot } from '../../../scripts/repository.ts'

const cache = join(repositoryRoot, 'node_modules', '.cache', 'klamm-package')

/** Computed once, so that an edit during a test run does not trigger another build. */
export const hashOfSources = sourceHash()

/** Fills a temporary directory, unless another caller has done so for the same `version`. */
export async function cachedDirectory(
  name: string,
  version: string,
  fill: (directory: string) => Promise<void>,
): Promise<string> {
  const place = join(cache, name)
  mkdirSync(place, { recursive: true })
  using _lock = await lock(place)
  const record = join(place, 'record.json')
  if (existsSync(record)) {
    const made = JSON.parse(readFileSync(record, 'utf8')) as { version: string; directory: string }
    if (made.version === version && existsSync(join(made.directory, '.done'))) return made.directory
    rmSync(made.directory, { recursive: true, force: true })
  }
  const directory = keptDirectory(`package-${name}`)
  writeFileSync(record, JSON.stringify({ version, directory }))
  await fill(directory)
  writeFileSync(join(directory, '.done'), '')
  return directory
}

async function lock(directory: string): Promise<Disposable> {
  for (;;) {
    const held = tryLockExclusive(directory)
    if (held !== undefined) return held
    await setTimeout(200)
  }
}

function sourceHash(): string {
  const sources = filesBelow(
    ['packages', 'scripts'],
    ['.ts', '.tsx', '.json', '.css', '.html', '.svg'],
  )
  const controlApi = 'docs/reference/control-api.json'
  const hash = createHash('sha256')
  for (const path of [...sources, 'package.json', 'pnpm-lock.yaml', controlApi]) {
    if (!path.endsWith('.test.ts')) hash.update(path).update(readFile(path))
  }
  return hash.digest('hex')
}

/**
 * Calls a function of scripts/release.ts, and resolves with its result as JSON. The function runs
 * in a separate process, because the bundler retains hundreds of MB.
 */
export async function callReleaseScript(name: string, output: string): Promise<string> {
  const script = new URL('../../../scripts/release.ts', import.meta.url)
  const program = `const { ${name} } = await import(${JSON.stringify(script)})
    console.log(JSON.stringify(await ${name}(${JSON.stringify(output)})))`
  const args = ['--input-type=module', '-e', program]
  return (await execute(process.execPath, args)).stdout
}

/**
 * Makes programs in `directory` import `klamm` from `application`. Their other imports
 * resolve in the directories above, as before.
 */
export function linkPackages(application: string, directory: string): void {
  mkdirSync(join(directory, 'node_modules'), { recursive: true })
  const path = join('node_modules', 'klamm')
  symlinkSync(join(application, path), join(directory, path))
}
