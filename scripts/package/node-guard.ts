// The first code that a built package runs. It is written in syntax that every Node version parses,
// so that an unsupported one gets a sentence in place of a syntax error.

export const oldestMajor = 26

export const supportedNodes = `>=${oldestMajor}`

/** Bun and Deno report the version of Node that they imitate. `checkRuntime` knows their own. */
const check = `var versions = process.versions
var isSupported = parseInt(versions.node, 10) >= ${oldestMajor} || versions.bun || versions.deno
var problem = 'Klamm needs Node.js ${oldestMajor} or newer, but this is Node.js ' + versions.node + '.'
`

export const commandGuard = `${check}if (!isSupported) {
  console.error(problem)
  process.exit(1)
}
`

export const libraryGuard = `${check}if (!isSupported) {
  var error = new Error(problem)
  error.stack = problem
  throw error
}
`
