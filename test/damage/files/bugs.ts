// Deliberate bugs that only a damaged file reveals. The file fuzz must catch each.

import { LmdbFile } from '../../../packages/broker/src/storage/engine/lmdb-file.ts'
import { TreePage } from '../../../packages/broker/src/storage/engine/tree-page.ts'
import type { Mutation } from '../../simulation/mutations/mutation.ts'
import { method } from '../../simulation/mutations/patching.ts'

export const bugs: readonly Mutation[] = [
  {
    name: 'sto-writes-unchecked-file',
    what: 'LMDB writes to a file whose pages were not checked',
    apply: () => method(LmdbFile.prototype, 'checkAll', () => () => true),
  },
  {
    name: 'sto-trusts-nodes',
    what: 'the nodes of a page are not checked against each other',
    apply: () => method(TreePage.prototype, 'check', () => () => {}),
  },
]
