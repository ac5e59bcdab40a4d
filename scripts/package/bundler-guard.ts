// Makes an application's bundler name Klamm and the remedy. A bundler stops at the native addons
// while it builds, so no check at run time would be reached, and its error names only a dependency.

/**
 * A text file with an addon's extension: bundlers fail on it, and file tracers only copy it. The
 * name is the message, because it is all that every bundler prints in full.
 */
export const bundlerNotice = {
  file: 'do-not-bundle-klamm--mark-it-as-external.node',
  text: 'Klamm cannot be bundled. Mark this package as external in your bundler.\n',
} as const

/** The code of a function that is never called. */
export const bundlerGuard = `exports.forBundlers = function () {
  require('./${bundlerNotice.file}')
}
`
