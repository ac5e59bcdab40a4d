// Starts the longest test files of each project first, so that no core is idle while one of them
// finishes. Vitest orders files by their last duration, but a fresh checkout has only their size.
import { basename } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The summary reporter prints the candidates for this list. */
const longFiles = [
  ...['examples', 'interop', 'history', 'full-disk', 'docs', 'modes', 'start'],
  ...['provision-versions', 'provision', 'failover', 'scaling', 'chaos', 'faults', 'release'],
  // The first of its project gets a new worker, which the fuzz test needs to measure its heap.
  ...['fuzz', 'power-cuts', 'mutations', 'simulation', 'regressions', 'mutants', 'explore'],
].map(name => `${name}.test.ts`)

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = longFiles.indexOf(basename(moduleId))
      return index < 0 ? longFiles.length : index
    }
    // Projects stay together: a worker is reused only if the next file is of the same project.
    return (await super.sort(files)).sort(
      (a, b) => a.project.name.localeCompare(b.project.name) || rank(a) - rank(b),
    )
  }
}
