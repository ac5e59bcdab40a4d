// A release's files from git, with today's package in place of its product code. That code is
// overwritten, so that nothing can pass by running it.

import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { releaseCommits } from '../../../scripts/checkout.ts'
import { klamm } from '../../../scripts/package/entries.ts'
import type { Release } from '../../../scripts/release.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { stubOf } from './stubs.ts'

export interface Today {
  /** A directory in whose node_modules npm has installed the tarballs. */
  readonly application: string
  readonly tarballs: Release
}

export interface ReleaseTree {
  readonly directory: string
  /** The files that now lead to today's package, relative to `directory`. */
  readonly replaced: ReadonlySet<string>
  /** The files of the product. Those that are not `replaced` throw when they are used. */
  readonly stubbed: ReadonlySet<string>
}

/** Tests use these as tools: a clock, a codec for raw requests, fixtures and constants. */
const tools =
  /^packages\/(base|protocol|sim)\/|\.test\.ts$|\/src\/(.+\/)?testing\/|\/(limits|api\/[\w-]+)\.ts$/

/** The names under which npm has installed today's package. */
const installedNames = ['klamm', '@klamm/client', '@klamm/cluster']

/** A file that drops out on a stub may skip its clean-up, and the next file shares its process. */
const restoreVariables = `
import { afterAll } from 'vitest'
const variables = { ...process.env }
afterAll(() => {
  for (const name of Object.keys(process.env)) if (!(name in variables)) delete process.env[name]
  Object.assign(process.env, variables)
})
`

/** The commits by version. Earlier releases lack the test helpers that are replaced here. */
export function judgedReleases(): ReadonlyMap<string, string> {
  return new Map([...releaseCommits()].filter(([version]) => !/^0\.[12]\./.test(version)))
}

/** `directory` must be inside the repository, whose tools and libraries it uses. */
export function unpackRelease(commit: string, directory: string, today: Today): ReleaseTree {
  mkdirSync(directory, { recursive: true })
  const input = execFileSync('git', ['archive', commit], {
    cwd: repositoryRoot,
    maxBuffer: 2 ** 30,
  })
  execFileSync('tar', ['-x'], { cwd: directory, input })
  const stubbed = globSync('packages/**/*.ts', { cwd: directory }).filter(path => !tools.test(path))
  for (const path of stubbed.map(each => join(directory, each))) {
    writeFileSync(path, stubOf(readFileSync(path, 'utf8')))
  }
  const replacements = replacementsIn(directory, today)
  for (const [path, text] of replacements) writeFileSync(join(directory, path), `${text}\n`)
  for (const path of globSync('**/package.json', { cwd: directory })) {
    linkModules(directory, dirname(path), today)
  }
  appendFileSync(join(directory, 'scripts/test-imports.ts'), restoreVariables)
  // Its tests of two builds need the git history, which only today's checkout has.
  for (const path of globSync(join(directory, 'scripts/checkout.ts')))
    writeFileSync(
      path,
      `export * from ${JSON.stringify(join(repositoryRoot, 'scripts/checkout.ts'))}\n`,
    )
  // As a user upgrades: the examples that are installed name today's tarball.
  for (const path of globSync(join(directory, 'examples/*/pnpm-workspace.yaml'))) {
    const text = readFileSync(path, 'utf8')
    writeFileSync(path, text.replace(/klamm-[\d.]+\.tgz/, basename(today.tarballs.klamm)))
  }
  return { directory, replaced: new Set(replacements.keys()), stubbed: new Set(stubbed) }
}

/** The public entry points, the command, and the helpers that would build the release. */
function replacementsIn(directory: string, { application, tarballs }: Today): Map<string, string> {
  const read = (path: string): string => readFileSync(join(directory, path), 'utf8')
  const quoted = JSON.stringify
  const installed = join(application, 'node_modules', 'klamm')
  const command = quoted(join(installed, 'klamm.js'))
  // Many tests run the command in their own process, through the chunk that it starts with.
  const [runChunk] =
    /\.\/run-[\w-]+\.js/.exec(readFileSync(join(installed, 'klamm-body.js'), 'utf8')) ?? []
  if (runChunk === undefined) throw new Error('klamm-body.js loads no chunk for run.ts')
  const requiring = `import { createRequire } from 'node:module'`
  const helpers = 'test/integration/package'
  const files = new Map([
    ['packages/console/src/server/listen.ts', "export * from 'klamm/console'"],
    ['packages/console/src/server/console.ts', "export * from 'klamm/console'"],
    ['packages/cli/src/main.ts', `await import(${command})`],
    [
      'packages/cli/src/run.ts',
      `${requiring}
      export const run: (args: readonly string[]) => Promise<number> =
        createRequire(${command})(${quoted(runChunk)}).run`,
    ],
    [
      `${helpers}/bundled.ts`,
      `${requiring}
      export const [bundledApplication, bundledCommand] = [${quoted(application)}, ${command}]
      export const requireBundled: (name: string) => unknown = createRequire(bundledCommand)`,
    ],
    [
      `${helpers}/installed.ts`,
      read(`${helpers}/installed.ts`)
        .replace(/import type \{ Release \}.*/, '')
        .replace(/(function builtPackages\(\)).*?\n}/s, `$1 { return ${quoted(tarballs)} }`)
        .replace(
          /(function installedApplication\(\)).*?\n}/s,
          `$1 { return ${quoted(application)} }`,
        ),
    ],
  ])
  for (const name of ['library', 'client', 'cluster', 'console', 'testing']) {
    const { exports } = JSON.parse(read(`packages/${name}/package.json`))
    for (const [subpath, file] of Object.entries<string>(exports)) {
      const entry = subpath.slice(2) || (name in klamm.entries ? name : '')
      if (entry.startsWith('internal')) continue
      files.set(join('packages', name, file), `export * from '${join('klamm', entry)}'`)
    }
  }
  // A test serves this file to a browser, which cannot follow an import.
  const browser = 'packages/library/src/browser.ts'
  if (files.has(browser)) files.set(browser, readFileSync(join(repositoryRoot, browser), 'utf8'))
  return files
}

/** Gives a package the libraries that today's package of that folder has. */
function linkModules(directory: string, folder: string, { application }: Today): void {
  const current = join(repositoryRoot, folder, 'node_modules')
  if (!existsSync(current)) return
  const names = readdirSync(current)
    .filter(name => name === '.bin' || !name.startsWith('.'))
    .flatMap(name =>
      name.startsWith('@') ? readdirSync(join(current, name)).map(each => join(name, each)) : name,
    )
  for (const name of new Set([...names, ...installedNames])) {
    const link = join(directory, folder, 'node_modules', name)
    mkdirSync(dirname(link), { recursive: true })
    if (installedNames.includes(name)) symlinkSync(join(application, 'node_modules', name), link)
    else if (name.startsWith('@klamm/'))
      symlinkSync(join(directory, 'packages', name.slice(7)), link)
    else symlinkSync(realpathSync(join(current, name)), link)
  }
}
