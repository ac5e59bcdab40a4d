// Bundles the JavaScript of a package (docs/internals/design/runtime.md#the-bundle). A few large
// CommonJS files replace a thousand small modules, so a broker starts with a third of the work and
// needs a third less memory. Threads and processes also save V8's code cache for their next start;
// see compiled-code.ts.

import { writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { type OutputChunk, type Plugin, rolldown } from 'rolldown'
import { withPlainMembers } from '../plain-members.ts'
import { repositoryRoot } from '../repository.ts'
import { bundleBrowserEntry } from './browser-entry.ts'
import { bundlerGuard, bundlerNotice } from './bundler-guard.ts'
import { type Package, preload } from './entries.ts'
import { lazyGroups, withLazyLibraries, yamlModules } from './lazy-libraries.ts'
import { libraryPatches } from './library-patches.ts'
import { commandGuard, libraryGuard } from './node-guard.ts'
import { pastTsx } from './past-tsx.ts'
import { tracedFiles } from './traced-files.ts'

const plainMembers: Plugin = {
  name: 'plain members',
  transform(text, id) {
    const code = withPlainMembers(relative(repositoryRoot, id), text)
    // No character moves, so the source map stays valid.
    return code === undefined ? undefined : { code, map: null }
  },
}

/** See any-error.ts. The new name is as long as the old one, so the source map stays valid. */
const errorsOfAnyRealm: Plugin = {
  name: 'errors of any realm',
  transform: {
    filter: { id: { exclude: /node_modules|any-error/ }, code: 'instanceof Error' },
    handler: code => ({
      code: code.replace(/\binstanceof Error\b/g, 'instanceof __Err'),
      map: null,
    }),
  },
}

/** See any-bytes.ts. This name too is as long as the old one. */
const bytesOfAnyRealm: Plugin = {
  name: 'bytes of any realm',
  transform: {
    filter: { id: { exclude: /node_modules/ }, code: 'instanceof Uint8Array' },
    handler: code => ({
      code: code.replace(/\binstanceof Uint8Array\b/g, 'instanceof __AnyBytes'),
      map: null,
    }),
  },
}

/** msgpackr relies on a Buffer being a `Uint8Array`, which it is not under jsdom. */
const bytesOfNode =
  'const Uint8Array = Object.getPrototypeOf(require("node:buffer").Buffer.prototype).constructor;'

const runtime = (name: string): string => join(import.meta.dirname, 'runtime', `${name}.ts`)

/** The module and export for each global that jsdom replaces or that a plugin introduces. */
const substitutes: Record<string, [string, string]> = {
  AbortController: [runtime('abort-controller'), 'Controller'],
  'AbortSignal.any': [runtime('abort-controller'), 'anySignal'],
  __AnyBytes: [runtime('any-bytes'), 'AnyBytes'],
  __Err: [runtime('any-error'), 'AnyError'],
  __libraryGlobals: [runtime('library-globals'), 'libraryGlobals'],
}

/** Writes the bundle to `directory`. */
export async function bundle(built: Package, directory: string): Promise<OutputChunk[]> {
  const { browser, ...entries } = built.entries
  const chunks = await generate({ ...built, entries })
  const write = (name: string, text: string): void => writeFileSync(join(directory, name), text)
  for (const { fileName, code, map } of chunks) {
    write(fileName, optimize(withLazyLibraries(code)))
    if (map !== null) write(`${fileName}.map`, map.toString())
  }
  write(bundlerNotice.file, bundlerNotice.text)
  write('check-node.js', libraryGuard + pastTsx + bundlerGuard + tracedFiles(built))
  // The command can be resolved as `klamm/klamm.js`, and exports nothing.
  if ('klamm' in built.programs) write('klamm.d.ts', 'export {}\n')
  if (preload.name in built.modules) write(`${preload.name}.d.ts`, 'export {}\n')
  for (const name of Object.keys(built.programs)) {
    const start = `require('./compiled-code.js').start(require.resolve('./${name}-body.js'))`
    write(`${name}.js`, `#!/usr/bin/env node\n${name === 'klamm' ? commandGuard : ''}${start}\n`)
  }
  if (browser !== undefined) chunks.push(await bundleBrowserEntry(browser, directory))
  return chunks
}

function isExternal(built: Package, id: string, importer: string | undefined): boolean {
  // Our tracing uses the application's optional copy; prom-client needs one in any case.
  if (id === '@opentelemetry/api') return importer?.includes('prom-client') !== true
  // lmdb is installed only for its native addon; see library-patches.ts.
  return id !== 'lmdb' && built.dependencies.includes(id)
}

async function generate(built: Package): Promise<OutputChunk[]> {
  const programs = Object.entries(built.programs).map(([name, path]) => [`${name}-body`, path])
  await using build = await rolldown({
    cwd: repositoryRoot,
    input: { ...built.entries, ...Object.fromEntries(programs), ...built.modules },
    external: (id, importer) => isExternal(built, id, importer),
    plugins: [libraryPatches, yamlModules, plainMembers, errorsOfAnyRealm, bytesOfAnyRealm],
    // This compiles `using`, so that the parsers of bundlers and file tracers need not know it.
    transform: { target: 'es2025', inject: substitutes },
    // See `codeSplitting`.
    checks: { eval: false, pluginTimings: false },
    platform: 'node',
  })
  const { output } = await build.generate({
    // The code cache is used for scripts, not for ES modules. With one format, `import` and
    // `require` also share one copy of each class.
    format: 'cjs',
    // Comments would be read at every start and stay in each broker's memory.
    comments: { legal: true, annotation: false, jsdoc: false },
    // The sources are ES modules, which run in strict mode.
    strict: true,
    intro: ({ isEntry, name, modules }) =>
      (isEntry && (name in built.entries || name === preload.name)
        ? 'require("./check-node.js");'
        : '') +
      (Object.values(modules).some(({ code }) => code?.includes('Uint8Array')) ? bytesOfNode : ''),
    // A script run from the code cache, or under Jest, cannot load libraries with `import()`.
    dynamicImportInCjs: false,
    // ordered-binary calls `eval`, which stops V8 from optimizing variable access in its chunk.
    codeSplitting: { groups: [{ name: 'ordered-binary', test: /ordered-binary/ }, ...lazyGroups] },
    // One flat directory: a module that starts a thread expects the entry file next to its own.
    entryFileNames: '[name].js',
    chunkFileNames: '[name]-[hash].js',
    sourcemap: true,
    // Stack traces need only the positions. The text would be the largest part of the package.
    sourcemapExcludeSources: true,
    sourcemapPathTransform: path => path.replace(/^(?:.*\/(?=node_modules\/)|(?:\.\.\/)+)/, ''),
  })
  return output.filter(file => file.type === 'chunk')
}

/**
 * Rewrites a chunk so that V8 runs it faster and with less memory. Every line that the source map
 * covers keeps its number: the exports are at the end.
 */
function optimize(code: string): string {
  const names = new Set(Array.from(code.matchAll(constant), ([, name]) => name))
  return (
    code
      .replace(/^#!.*/, '')
      // Export constants as plain properties, which avoids a getter call on each access.
      .replace(getter, (whole, exported: string, name: string) =>
        names.has(name) ? `exports.${exported} = ${name};` : whole,
      )
      // V8 may store source text with non-ASCII characters at two bytes per character.
      .replace(/[^\0-\x7f]/g, c => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`)
  )
}

const constant = /^(?:const|class|(?:async )?function\*?|var(?= [\w$]+ = class\b)) ([\w$]+)/gm

const getter =
  /Object\.defineProperty\(exports, "(\w+)", \{\s+enumerable: true,\s+get: function\(\) \{\s+return ([\w$]+);\s+\}\s+\}\);/g
