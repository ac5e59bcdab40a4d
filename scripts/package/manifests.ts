// The package.json of each built package.

import { globSync } from 'node:fs'
import { dirname } from 'node:path'
import { repositoryRoot } from '../repository.ts'
import { manifestIn, type Package, preload } from './entries.ts'
import { supportedNodes } from './node-guard.ts'

/**
 * Two entries use the application's own libraries. BullMQ has no range, because npm would refuse to
 * install beside an older one that does not use Klamm. `@types/node` is no peer, although the types
 * use it: pnpm would install one Klamm for each of its versions in a workspace.
 */
const optionalPeers = { '@opentelemetry/api': '^1.9.0', bullmq: '*' }

/** The OpenAPI document of the control API. */
export const controlApiFile = 'control-api.json'

export function manifestOf(built: Package): object {
  const versions = new Map<string, string>()
  for (const path of globSync('packages/*/package.json', { cwd: repositoryRoot }).map(dirname)) {
    for (const [name, range] of Object.entries(manifestIn(path).dependencies ?? {})) {
      versions.set(name, range)
    }
  }
  const { name, description, entries, programs, dependencies } = built
  const hasCommand = 'klamm' in programs
  return {
    ...common(
      name,
      description,
      [...Object.keys(entries), ...(hasCommand ? [preload.name] : [])],
      hasCommand ? ['klamm.js', controlApiFile] : [],
    ),
    ...(hasCommand ? { bin: { klamm: 'klamm.js' }, imports: { '#client': './client.js' } } : {}),
    // TypeScript's older resolution ignores `exports`, and this subpath is no file's name.
    ...(hasCommand && {
      typesVersions: { '*': { [preload.subpath.slice(2)]: [`./${preload.name}.d.ts`] } },
    }),
    dependencies: Object.fromEntries(dependencies.map(each => [each, versions.get(each)])),
    ...(hasCommand
      ? { optionalDependencies: manifestIn('packages/base').optionalDependencies }
      : {}),
    ...peers(optionalPeers),
  }
}

function common(
  name: string,
  description: string,
  entries: readonly string[],
  files: readonly string[],
): object {
  const { version, license } = manifestIn('.')
  const subpaths = entries.map(entry => [
    { index: '.', [preload.name]: preload.subpath }[entry] ?? `./${entry}`,
    {
      ...(entry === 'browser' && {
        import: { types: './browser.d.mts', default: './browser.mjs' },
      }),
      types: `./${entry}.d.ts`,
      // So that `import` and `require` share one copy, where Node can require an ES module.
      ...(entry === 'browser' && { 'module-sync': './browser.mjs' }),
      default: `./${entry}.js`,
    },
  ])
  const others = [...files, 'package.json'].map(file => [`./${file}`, `./${file}`])
  return {
    name,
    version,
    description,
    license,
    type: 'commonjs',
    engines: { node: supportedNodes },
    main: './index.js',
    types: './index.d.ts',
    exports: Object.fromEntries([...subpaths, ...others]),
  }
}

function peers(ranges: Readonly<Record<string, string>>): object {
  const optional = Object.keys(ranges).map(name => [name, { optional: true }])
  return { peerDependencies: ranges, peerDependenciesMeta: Object.fromEntries(optional) }
}
