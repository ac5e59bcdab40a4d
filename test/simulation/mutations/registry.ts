// Bugs of the schema registry, which its simulation must find.

import { Registration } from '../../../packages/broker/src/quorum/registration.ts'
import { SchemaMachine } from '../../../packages/broker/src/schema-registry/core/schema-machine.ts'
import { SchemaTable } from '../../../packages/broker/src/schema-registry/core/schema-table.ts'
import { schemaCodec } from '../../../packages/broker/src/schema-registry/schema-codec.ts'
import { simulateRegistry } from '../registry/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, together, type Undo } from './mutation.ts'

function bug(invariant: RegExp, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateRegistry(seed)
    return failure instanceof Violation && invariant.test(failure.invariant) ? failure : undefined
  }
  return { name: `reg-${name}`, what, apply, hunt }
}

/** A new leader skips the records of this kind. */
function skipsOnLoad(kind: string): Undo {
  return method(schemaCodec, 'decodeBatch', original => {
    return batch => [...original(batch)].filter(record => record.kind !== kind)
  })
}

export const registryMutations: readonly Mutation[] = [
  bug(
    /REG-1/,
    'id-freed-by-compaction',
    'the highest id is taken from the schemas that are left',
    () => skipsOnLoad('highestId'),
  ),
  bug(/REG-2/, 'registers-twice', 'a schema that is sent again gets another id', () =>
    method(SchemaTable.prototype, 'withFingerprint', () => () => []),
  ),
  bug(
    /REG-[12]/,
    'decides-on-committed',
    'a registration ignores those that await their commit',
    () =>
      together(
        method(SchemaMachine.prototype, 'replay', () => () => {}),
        method(SchemaMachine.prototype, 'committed', original => {
          return function (...given: unknown[]) {
            this.table.replay(given[0] as Parameters<SchemaTable['replay']>[0])
            return original.call(this)
          }
        }),
      ),
  ),
  bug(
    /REG-3/,
    'replaced-leader-answers',
    'a leader that was replaced answers from its old state',
    () => method(Registration.prototype, 'confirmNotFenced', () => async () => true),
  ),
  bug(/REG-[13]/, 'reads-uncommitted', 'a read shows a version that is not committed', () =>
    method(SchemaMachine.prototype, 'decide', original => {
      return function (commit) {
        return { ...original.call(this, commit), waitsForAppended: false }
      }
    }),
  ),
  bug(/REG-4/, 'deletes-referenced', 'a version is deleted although a schema refers to it', () =>
    method(SchemaTable.prototype, 'referrersOf', () => () => []),
  ),
  bug(/REG-4/, 'compares-with-oldest', 'a transitive level checks only the oldest version', () =>
    method(SchemaTable.prototype, 'versionsOf', original => {
      return function (subject, withDeleted) {
        const all = original.call(this, subject, withDeleted)
        return withDeleted ? all : Object.assign([...all], { toReversed: () => all.slice(0, 1) })
      }
    }),
  ),
  bug(/REG-5/, 'deleted-subject-returns', 'a new leader overlooks the deletion of a subject', () =>
    skipsOnLoad('deleteSubject'),
  ),
]
