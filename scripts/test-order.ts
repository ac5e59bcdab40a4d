// Starts the longest test files of each project first, so that no core is idle while one of them
// finishes. Vitest orders files by their last duration, but a fresh checkout has only their size.
import { basename } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** The summary reporter prints the candidates for this list. */
const longFiles = [
  ...['interop', 'history', 'modes', 'docs', 'examples', 'full-disk', 'chaos', 'start', 'faults'],
  // These wait for the packages, which docs.test.ts has built by then.
  ...['tools', 'nodes', 'monorepo', 'release'],
  ...['provision-versions', 'provision', 'failover', 'scaling', 'hosts', 'chaos-queue'],
  // The first of its project gets a new worker, which the fuzz test needs to measure its heap.
  ...['fuzz', 'mutations', 'power-cuts', 'simulation', 'regressions', 'mutants', 'explore'],
].map(name => `${name}.test.ts`)

/** The isolated files are few and long. */
const projects = ['integration-isolated', 'integration', 'simulation', 'unit']

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = longFiles.indexOf(basename(moduleId))
      return index < 0 ? longFiles.length : index
    }
    // Projects stay together: a worker is reused only if the next file is of the same project.
    const place = ({ project }: TestSpecification): number => projects.indexOf(project.name)
    return (await super.sort(files)).sort((a, b) => place(a) - place(b) || rank(a) - rank(b))
  }
}
