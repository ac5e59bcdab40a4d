// Starts the longest test files of each project first, so that no core is idle while one of them
// finishes. Vitest orders files by their last duration, but a fresh checkout has only their size.
import { basename } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The summary reporter prints the candidates for this list. */
const longFiles = [
  ...['modes', 'docs', 'examples', 'console', 'full-disk', 'history', 'interop'],
  ...['monorepo', 'site', 'queue-languages', 'other-languages', 'restore-disaster', 'failover'],
  // These wait for the packages, which docs.test.ts has built by then.
  ...['tools', 'worker-cluster', 'nodes'],
  ...['clusters', 'releases', 'provision-versions', 'provision', 'chaos', 'start', 'transactions'],
  ...['faults', 'release'],
  // The first of its project gets a new worker, which the fuzz test needs to measure its heap.
  ...['fuzz', 'mutations', 'power-cuts', 'simulation', 'regressions', 'mutants', 'explore'],
].map(name => `${name}.test.ts`)

/** The isolated files are few and long. */
const projects = ['isolated', 'integration', 'unit'].flatMap(kind => [
  `long:${kind}`,
  `short:${kind}`,
])

/**
 * The long integration files mostly compute and the short ones mostly wait, so they alternate. The
 * first long files start together, because they take much of the run.
 */
const mixing = { longAtStart: 3, shortPerLong: 2 }

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files)
    // Projects stay together: a worker is reused only if the next file is of the same project.
    return [...Map.groupBy(sorted, ({ project }) => project.name)]
      .sort(([a], [b]) => projects.indexOf(a) - projects.indexOf(b))
      .flatMap(([name, ofProject]) => ordered(ofProject, name.endsWith(':integration')))
  }
}

function ordered(files: readonly TestSpecification[], mixes: boolean): TestSpecification[] {
  const rank = ({ moduleId }: TestSpecification): number => longFiles.indexOf(basename(moduleId))
  const long = files.filter(file => rank(file) >= 0).sort((a, b) => rank(a) - rank(b))
  const short = files.filter(file => rank(file) < 0)
  const start = long.splice(0, mixes ? mixing.longAtStart : long.length)
  const mixed = long.flatMap(file => [...short.splice(0, mixing.shortPerLong), file])
  return [...start, ...mixed, ...short]
}
