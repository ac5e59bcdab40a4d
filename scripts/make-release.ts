// `npm run release -- VERSION`: sets the version, runs the full tier of tests, builds the packages,
// records the release for the compatibility tests, and commits and tags it. It neither pushes nor
// publishes.

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { repositoryRoot } from './repository.ts'

const usage = `Usage: npm run release -- VERSION [OPTIONS]

  --set-version  only set the version, as at the start of the work on a release`

const changelog = 'CHANGELOG.md'
const number = String.raw`(?:0|[1-9]\d*)`
const versionPattern = String.raw`${number}\.${number}\.${number}`

/** Where pages and examples name the current tarball, image or package. */
export const versionMention = new RegExp(
  `(?<=\\bklamm(?:-client)?-)${versionPattern}(?=\\.tgz)|(?<=/klamm:|"klamm": ")${versionPattern}`,
  'g',
)

/** Changes the version in package.json and wherever it is mentioned, unless it would go back. */
export function setVersion(root: string, version: string): void {
  const current = checkVersion(root, version)
  edit(root, 'package.json', text =>
    text.replace(`"version": "${current}"`, `"version": "${version}"`),
  )
  for (const path of git(root, 'grep', '-lIzF', current).split('\0').filter(Boolean)) {
    edit(root, path, text =>
      text.replaceAll(versionMention, found => (found === current ? version : found)),
    )
  }
}

/** If a step fails, the changes are stashed, because some may be the user's. */
export function makeRelease(root: string, version: string): void {
  const tag = `v${version}`
  const recording = `test/compatibility/releases/${version}`
  const unreleased = `## ${version} (unreleased)`
  checkVersion(root, version)
  if (git(root, 'tag', '--list', tag) !== '' || existsSync(join(root, recording))) {
    throw new Error(`${version} is already released: the tag ${tag} or ${recording} exists`)
  }
  const changes = git(root, 'status', '--porcelain', '--untracked-files=normal')
  if (changes !== '') throw new Error(`commit or remove these changes first:\n${changes}`)
  if (!readFileSync(join(root, changelog), 'utf8').includes(unreleased)) {
    throw new Error(`${changelog} must have the heading '${unreleased}'`)
  }
  // Fails now, and not after the build, if git does not know the user's name.
  git(root, 'var', 'GIT_COMMITTER_IDENT')
  const state = (): string =>
    ['rev-parse HEAD', 'status --porcelain', 'diff HEAD']
      .map(line => git(root, ...line.split(' ')))
      .join()
  let isCommitted = false
  try {
    setVersion(root, version)
    const tested = state()
    // Before the changelog names the tag, from which the tests would try to upgrade.
    run(root, 'test/long/main.ts', '--full')
    if (state() !== tested) throw new Error('the checkout changed while the tests ran')
    edit(root, changelog, text => text.replace(unreleased, `## ${version} (${tag})`))
    run(root, 'scripts/build.ts')
    run(root, 'test/compatibility/main.ts', version)
    git(root, 'add', recording)
    git(root, 'commit', '--all', '--message', `Release ${version}`)
    isCommitted = true
    git(root, 'tag', '--annotate', '--message', `Klamm ${version}`, tag)
  } catch (error) {
    if (isCommitted) git(root, 'reset', '--soft', 'HEAD~')
    if (git(root, 'status', '--porcelain', '--untracked-files=normal') !== '') {
      git(root, 'stash', '--include-untracked', '--message', `Failed release ${version}`)
      console.error("the uncommitted changes were moved to git's stash")
    }
    rmSync(join(root, recording), { recursive: true, force: true })
    throw error
  }
}

/** Returns the current version. */
function checkVersion(root: string, version: string): string {
  if (!new RegExp(`^${versionPattern}$`).test(version)) {
    throw new Error(`the version must be three numbers, such as 1.2.0, got '${version}'`)
  }
  const current: string = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version
  if (version.localeCompare(current, 'en', { numeric: true }) < 0) {
    throw new Error(`the version must be ${current} or higher, got '${version}'`)
  }
  return current
}

function edit(root: string, path: string, change: (text: string) => string): void {
  const text = readFileSync(join(root, path), 'utf8')
  const changed = change(text)
  if (changed !== text) writeFileSync(join(root, path), changed)
}

function git(cwd: string, ...args: readonly string[]): string {
  const { status, error, stdout, stderr } = spawnSync('git', args, { cwd, encoding: 'utf8' })
  const foundNothing = args[0] === 'grep' && status === 1
  if (status === 0 || foundNothing) return stdout.trimEnd()
  throw new Error(`git ${args.join(' ')} failed: ${error?.message ?? stderr.trim()}`)
}

function run(cwd: string, ...args: readonly string[]): void {
  execFileSync(process.execPath, args, { cwd, stdio: ['ignore', 'inherit', 'inherit'] })
}

function main(): void {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { 'set-version': { type: 'boolean' }, help: { type: 'boolean', short: 'h' } },
  })
  const [version] = positionals
  if (values.help) console.log(usage)
  else if (version === undefined || positionals.length > 1) throw new Error(usage)
  else if (values['set-version']) setVersion(repositoryRoot, version)
  else {
    // Ctrl-C also ends the running step, whose failure restores the files.
    process.on('SIGINT', () => {})
    makeRelease(repositoryRoot, version)
    console.log(`Committed and tagged v${version}. To share it: git push --atomic --follow-tags`)
  }
}

if (import.meta.main) {
  try {
    main()
  } catch (error) {
    console.error((error as Error).message)
    process.exitCode = 1
  }
}
