// Bundles the type declarations of a package. The compiler writes one file per source file; the
// bundle keeps what the entry points reach, and names no workspace package.

import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, relative } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { dts } from 'rolldown-plugin-dts'
import { repositoryRoot } from '../repository.ts'
import type { Package } from './entries.ts'

/** The modules that users have. Any other import would fail in their projects. */
const allowedImport = /^(?:node:|\.\/|@opentelemetry\/api$|bullmq$)/

/** Libraries whose declarations are bundled. */
const bundledLibraries = ['@standard-schema/spec', 'zod']

/** Lets the declarations compile in a project whose `lib` and `types` do not list these. */
const references = ['types="node"', 'lib="es2022"', 'lib="esnext.disposable"']

/**
 * A member of a class or an interface whose doc comment has `@private`, as the compiler writes it.
 * `stripInternal` is off: programs that use a member with `@internal` must still compile.
 */
const privateMember = /^( +)\/\*\*(?:(?!\*\/)[\s\S])*@private\b.*(?:\n.*)*?\n\1\S.*;\n/gm

/**
 * These files share helper types, so they stay in one chunk. A user's declaration file can expand a
 * type that no file exports, but cannot name one that a chunk exports for another.
 */
const definitionTypes = { name: 'definitions.d', test: /client[\\/]src[\\/]define[\\/]/ }

/** The plugin generates nothing, but its other generators would need a tsconfig. */
const onlyBundling = {
  dtsOnly: true,
  tsconfig: false,
  generator: 'oxc',
} as const

/** Writes a declaration file for each source file of packages/ to `directory`. */
export function emitDeclarations(directory: string): void {
  const compiler = join(repositoryRoot, 'node_modules', '.bin', 'tsc')
  const args = [
    '-p',
    join(import.meta.dirname, 'tsconfig.declarations.json'),
    '--outDir',
    directory,
  ]
  const { status, stdout, stderr } = spawnSync(compiler, args, { encoding: 'utf8' })
  if (status !== 0) throw new Error(`tsc cannot write the declarations:\n${stdout}${stderr}`)
}

/**
 * Bundles the files that `emitDeclarations` wrote to `emitted`. `valuesOf` has the names that each
 * entry point exports at run time.
 */
export async function bundleDeclarations(
  built: Package,
  emitted: string,
  directory: string,
  valuesOf: ReadonlyMap<string, readonly string[]>,
): Promise<void> {
  const inputs = Object.entries(built.entries).map(([name, path]) => [
    `${name}.d`,
    declarationOf(join(repositoryRoot, path), emitted),
  ])
  await using build = await rolldown({
    cwd: repositoryRoot,
    input: Object.fromEntries(inputs),
    plugins: [emittedFiles(emitted), dts(onlyBundling)],
    treeshake: { moduleSideEffects: false },
    checks: { pluginTimings: false },
    // The group below needs the first option. The second keeps shared types out of the entries.
    preserveEntrySignatures: 'allow-extension',
    experimental: { chunkOptimization: false },
  })
  const { output } = await build.generate({
    chunkFileNames: 'types-[hash].d.ts',
    codeSplitting: { groups: [definitionTypes], includeDependenciesRecursively: false },
  })
  const head = references.map(reference => `/// <reference ${reference} />\n`).join('')
  for (const file of output) {
    if (file.type !== 'chunk') continue
    const code = file.code
      // Comments with the path of each emitted file.
      .replace(/^\/\/(?:#(?:end)?region.*| \S+\.d\.ts)\n/gm, '')
      .replace(/^export \{ (.*) \};$/m, (whole, names: string) => {
        const values = valuesOf.get(file.name.replace(/\.d$/, ''))
        return file.isEntry ? `export { ${markTypes(names, values ?? [])} };` : whole
      })
      // zod's directives apply to the next line, and the bundler has joined the two.
      .replace(/\/\*\* @ts-ignore[^*\n]*\*\//g, '$&\n')
    for (const [, name = ''] of code.matchAll(/(?:^(?:im|ex)port .*|import\()"([^"]+)"[;)]/gm)) {
      if (allowedImport.test(name)) continue
      throw new Error(
        `the public types of ${built.name} import ${name}, which users do not install: ` +
          'give the export that reaches it an explicit type, or mark it @private',
      )
    }
    writeFileSync(join(directory, file.fileName), head + code)
  }
}

/** The bundler turns `export type { Producer }` into an export of the class itself. */
function markTypes(names: string, values: readonly string[]): string {
  const marked = names.split(', ').map(each => {
    const isMarked = each.startsWith('type ') || values.includes(each.split(' ').at(-1) ?? '')
    return isMarked ? each : `type ${each}`
  })
  return marked.join(', ')
}

function declarationOf(source: string, emitted: string): string {
  return join(emitted, relative(repositoryRoot, source)).replace(/\.ts$/, '.d.ts')
}

/**
 * Loads the emitted files without their `@private` members, and resolves their imports as Node
 * would resolve them from the source files.
 */
function emittedFiles(emitted: string): Plugin {
  return {
    name: 'emitted declarations',
    load: path =>
      path.startsWith(emitted) ? readFileSync(path, 'utf8').replace(privateMember, '') : undefined,
    resolveId: {
      order: 'pre',
      handler(name, importer) {
        if (importer?.startsWith(emitted) !== true) return undefined
        if (name.startsWith('.')) return join(dirname(importer), name).replace(/\.ts$/, '.d.ts')
        const isOwn = name.startsWith('@klamm/')
        if (!isOwn && !bundledLibraries.includes(name)) return { id: name, external: true }
        const found = createRequire(join(repositoryRoot, relative(emitted, importer))).resolve(name)
        return isOwn ? declarationOf(found, emitted) : found.replace(/\.c?js$/, '.d.ts')
      },
    },
  }
}
