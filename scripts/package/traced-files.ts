// Names the files that a built package loads by a computed path. Next.js and other users of
// @vercel/nft copy only the files that they find by reading the code, and would leave these out.

import type { Package } from './entries.ts'

const architectures = ['x64', 'arm64']
const platforms = ['linux', 'darwin', 'win32'].flatMap(os =>
  architectures.map(arch => `${os}-${arch}`),
)

/** The native addons that are loaded by path, by the dependency that needs them. */
const addonsOf: Readonly<Record<string, readonly string[]>> = {
  // Its `exports` hide these files, so name the places where package managers put them.
  'fs-native-extensions': ['..', './node_modules'].flatMap(modules =>
    platforms.map(
      each => `${modules}/fs-native-extensions/prebuilds/${each}/fs-native-extensions.node`,
    ),
  ),
  lmdb: [
    ...platforms.flatMap(each => [
      `@lmdb/lmdb-${each}`,
      ...['', '.glibc', '.musl'].map(libc => `@lmdb/lmdb-${each}/node.napi${libc}.node`),
    ]),
    // For glibc.ts, which only a broker uses.
    ...architectures.map(arch => `@koromix/koffi-linux-${arch}/linux_${arch}/koffi.node`),
  ],
}

/** What only the `klamm` command needs. */
const ofCommand = ['klamm', 'bench-thread', 'uplot']

/** The code of a function that is never called. Some of the files are absent, hence the `try`. */
export function tracedFiles({ programs, modules, dependencies }: Package): string {
  const isNeeded = (name: string): boolean => !ofCommand.includes(name)
  const own = Object.keys({ ...programs, ...modules }).filter(isNeeded)
  const paths = [
    ...own.map(name => `./${name}.js`),
    ...dependencies.filter(isNeeded).flatMap(name => [name, ...(addonsOf[name] ?? [])]),
  ]
  const lines = paths.map(path => `  try { require.resolve('${path}') } catch (_) {}\n`)
  return `exports.forFileTracers = function () {\n${lines.join('')}}\n`
}
