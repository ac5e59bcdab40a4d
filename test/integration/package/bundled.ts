// The bundled code of `klamm`, for tests that start threads and processes. The bundle starts with a
// third of the CPU time that the source needs. Importing this module rebuilds the bundle if a
// source file has changed. Unlike installed.ts, it builds no types or tarballs and does not run
// npm.

import { mkdirSync, symlinkSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { klamm } from '../../../scripts/package/entries.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { cachedDirectory, callReleaseScript, hashOfSources } from './cached-directory.ts'

/** A directory in which `klamm` resolves to the bundle. */
export const bundledApplication = await cachedDirectory(
  'bundle',
  hashOfSources,
  async directory => {
    const modules = join(directory, 'node_modules')
    await callReleaseScript('writeModules', modules)
    for (const name of [...klamm.dependencies, '@koromix']) {
      mkdirSync(dirname(join(modules, name)), { recursive: true })
      symlinkSync(join(repositoryRoot, 'node_modules', name), join(modules, name))
    }
  },
)

/** The path of the `klamm` command. */
export const bundledCommand = join(bundledApplication, 'node_modules', 'klamm', 'klamm.js')

/**
 * Loads an entry point of the bundle into the test's process. Its classes are distinct from those
 * of the source. Do not run inline brokers with it, because two copies of lmdb in one thread would
 * share the state of one native addon.
 */
export const requireBundled: (name: string) => unknown = createRequire(bundledCommand)
