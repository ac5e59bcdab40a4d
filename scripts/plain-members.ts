// Makes `#private` members plain ones, in a release (docs/internals/design/runtime.md#hot-paths).
// V8's middle compiler, in whose code a broker spends most of its first minutes, calls a stub for
// each store to a private field.

import { matchesGlob } from 'node:path'
import { parseSync, Visitor } from 'rolldown/utils'

/**
 * What every request and every batch passes through. Plain fields would show if such an object were
 * logged, with the bytes of requests; the classes that keep passwords and keys are elsewhere.
 */
const busyFiles = [
  'packages/base/src/{,env/}*.ts',
  'packages/base/src/node/{clock,socket-reads,socket-stream}.ts',
  'packages/protocol/src/{,records/}*.ts',
  'packages/broker/src/{network,request,metrics,storage}/**/*.ts',
  'packages/broker/src/{log,partition,produce,fetch,replication}/**/*.ts',
]

/**
 * The file, whose path is relative to the repository, with `$name` for `#name`; undefined: it stays
 * as it is. So does one in which the two would not mean the same: a class that extends another may
 * have the same names as that one, and `#name in` has no plain form.
 */
export function withPlainMembers(path: string, text: string): string | undefined {
  if (!busyFiles.some(glob => matchesGlob(path, glob))) return undefined
  const { program, errors } = parseSync(path, text)
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]?.message}`)
  const units = text.split('')
  let isSame = true
  const visitClass = ({ superClass }: { readonly superClass: unknown }): void => {
    if (superClass !== null) isSame = false
  }
  new Visitor({
    ClassDeclaration: visitClass,
    ClassExpression: visitClass,
    BinaryExpression({ left }: { readonly left: { readonly type: string } }) {
      if (left.type === 'PrivateIdentifier') isSame = false
    },
    Identifier({ name }) {
      if (name.startsWith('$')) isSame = false
    },
    PrivateIdentifier({ start }) {
      units[start] = '$'
    },
  }).visit(program)
  return isSame ? units.join('') : undefined
}
