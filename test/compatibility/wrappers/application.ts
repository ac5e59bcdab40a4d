// An application that has installed the declarations of one version, and a compiler for its files.

import { execFileSync } from 'node:child_process'
import {
  cpSync,
  globSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { API, Diagnostic, Project } from 'typescript/unstable/sync'
import { repositoryRoot } from '../../../scripts/repository.ts'

const compilerOptions = {
  ...{ strict: true, declaration: true, skipLibCheck: true },
  ...{ module: 'nodenext', target: 'es2022', lib: ['es2022'], types: ['node'] },
}

/** The first error of each line, by its index. `declaration` errors need `declaration: true`. */
export type Errors = Record<'type' | 'declaration', ReadonlyMap<number, string>>

function declarationFiles(packageDirectory: string): string[] {
  return ['package.json', ...globSync('*.d.{ts,mts}', { cwd: packageDirectory })]
}

export function packDeclarations(packageDirectory: string, archive: string): void {
  const options = ['--owner=0', '--group=0', '--numeric-owner', '-C', packageDirectory]
  execFileSync('tar', ['-czf', archive, ...options, ...declarationFiles(packageDirectory)])
}

export class Application {
  /** Such as `klamm` and `klamm/queue`. */
  readonly entries: readonly string[]
  readonly #api: API
  readonly #directory: string
  #fileCount = 0

  /** `source` is the directory of a package, or an archive of `packDeclarations`. */
  constructor(api: API, directory: string, source: string) {
    this.#api = api
    this.#directory = directory
    const installed = join(directory, 'node_modules', 'klamm')
    mkdirSync(installed, { recursive: true })
    if (source.endsWith('.tar.gz')) execFileSync('tar', ['-xzf', source, '-C', installed])
    else
      for (const file of declarationFiles(source)) cpSync(join(source, file), join(installed, file))
    for (const name of ['@types/node', '@opentelemetry/api', 'bullmq']) {
      const link = join(directory, 'node_modules', name)
      mkdirSync(dirname(link), { recursive: true })
      symlinkSync(realpathSync(join(repositoryRoot, 'node_modules', name)), link)
    }
    const { exports } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'))
    const entries = Object.keys(exports).map(subpath => join('klamm', subpath))
    this.entries = entries.filter(entry => !entry.includes('.') && !entry.endsWith('register'))
  }

  /** Each file is a project, so its declarations can name only what its own imports export. */
  open<T>(lines: readonly string[], use: (project: Project, path: string) => T): T {
    const path = join(this.#directory, `file-${this.#fileCount++}.mts`)
    const config = `${path}.json`
    writeFileSync(path, lines.join('\n'))
    writeFileSync(config, JSON.stringify({ compilerOptions, files: [basename(path)] }))
    const snapshot = this.#api.updateSnapshot({ openProjects: [config] })
    try {
      return use(snapshot.getProject(config) as Project, path)
    } finally {
      snapshot.dispose()
      // The first project stays, so that the compiler keeps the libraries that it has parsed.
      if (this.#fileCount > 1) this.#api.updateSnapshot({ closeProjects: [config] }).dispose()
    }
  }

  /** Throws for a syntax error, which could hide the errors of other lines. */
  compile(lines: readonly string[]): Errors {
    let length = 0
    const ends = lines.map(line => (length += line.length + 1))
    const byLine = (all: readonly Diagnostic[]): Map<number, string> =>
      new Map(all.toReversed().map(each => [ends.findIndex(end => each.pos < end), textOf(each)]))
    return this.open(lines, ({ program }, path) => {
      const [invalid] = byLine(program.getSyntacticDiagnostics(path))
      if (invalid !== undefined) throw new Error(`${invalid[1]} in: ${lines[invalid[0]]}`)
      return {
        type: byLine(program.getSemanticDiagnostics(path)),
        declaration: byLine(program.getDeclarationDiagnostics(path)),
      }
    })
  }
}

/** The innermost message names the cause. */
function textOf({ text, messageChain }: Diagnostic): string {
  const cause = messageChain?.at(-1)
  return cause === undefined ? text : textOf(cause)
}
