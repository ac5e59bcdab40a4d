// A release's files from git, with today's package in place of its product code. That code is
// overwritten, so that nothing can pass by running it.

import { execFileSync } from 'node:child_process'
import {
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
import { klamm } from '../../../scripts/package/entries.ts'
import { oldestMajor } from '../../../scripts/package/node-guard.ts'
import type { Release } from '../../../scripts/release.ts'
import { repositoryRoot } from '../../../scripts/repository.ts'
import { stubOf } from './stubs.ts'

export interface Today {
  /** A directory in whose node_modules npm has installed the tarballs. */
  readonly application: string
  readonly tarballs: Release
}

/** Tests use these as tools: a clock, a codec for raw requests, fixtures and constants. */
const tools =
  /^packages\/(base|protocol|sim)\/|\.test\.ts$|\/src\/(.+\/)?testing\/|\/(limits|api\/[\w-]+)\.ts$/

/** `directory` must be inside the repository, whose tools and libraries it uses. */
export function unpackRelease(commit: string, directory: string, today: Today): void {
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
  for (const [path, text] of replacementsIn(directory, today)) {
    writeFileSync(join(directory, path), `${text}\n`)
  }
  for (const path of globSync('**/package.json', { cwd: directory })) {
    linkModules(directory, dirname(path), today)
  }
  // As a user upgrades: the examples that are installed name today's tarball.
  for (const path of globSync(join(directory, 'examples/*/pnpm-workspace.yaml'))) {
    const text = readFileSync(path, 'utf8')
    writeFileSync(path, text.replace(/klamm-[\d.]+\.tgz/, basename(today.tarballs.klamm)))
  }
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
      // As a user upgrades: the programs run on a Node that today's package supports.
      `${helpers}/workplace.ts`,
      read(`${helpers}/workplace.ts`).replace(/(oldestNode =).*/, `$1 '${oldestMajor}.0.0'`),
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
  for (const name of new Set([...names, 'klamm'])) {
    const link = join(directory, folder, 'node_modules', name)
    mkdirSync(dirname(link), { recursive: true })
    if (name === 'klamm') symlinkSync(join(application, 'node_modules', name), link)
    else if (name.startsWith('@klamm/'))
      symlinkSync(join(directory, 'packages', name.slice(7)), link)
    else symlinkSync(realpathSync(join(current, name)), link)
  }
}
