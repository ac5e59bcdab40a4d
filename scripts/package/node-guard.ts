// The first code that a built package runs. It is written in syntax that every Node version parses,
// so that an unsupported one gets a sentence in place of a syntax error.

import { oldestNodes } from './entries.ts'

export const supportedNodes = `^20.${oldestNodes[20]}.0 || >=22.${oldestNodes[22]}.0`

const check = `var node = process.versions.node.split('.').map(Number)
var isSupported = node[0] > 22 || node[1] >= ${JSON.stringify(oldestNodes)}[node[0]]
var problem = 'Klamm needs Node.js 20.${oldestNodes[20]}, 22.${oldestNodes[22]} or newer, but this is Node.js ' + process.versions.node + '.'
`

export const commandGuard = `${check}if (!isSupported) {
  console.error(problem)
  process.exit(1)
}
`

/** Node 20 and 22 define the two symbols only in the main realm; Jest runs tests in another. */
export const libraryGuard = `${check}if (!isSupported) {
  var error = new Error(problem)
  error.stack = problem
  throw error
}
if (!Symbol.dispose) Object.defineProperty(Symbol, 'dispose', { value: Symbol.for('nodejs.dispose') })
if (!Symbol.asyncDispose) Object.defineProperty(Symbol, 'asyncDispose', { value: Symbol.for('nodejs.asyncDispose') })
`
