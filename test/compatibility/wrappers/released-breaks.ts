// The wrappers that a release up to 0.6.0 has broken, and that still do not compile. The list
// cannot excuse a new break: it never applies to the wrappers of 0.6.0 or a later release.

/** By the last release with which they compile. */
const breaks: Readonly<Record<'0.2.0' | '0.3.0' | '0.4.0' | '0.5.0', readonly RegExp[]>> = {
  '0.2.0': [
    // Its doc comment told applications not to call it.
    /^theServiceBroker\.start\b/,
    // The result has gained a type that this entry point does not export.
    /^thestartHostBroker: parameters$/,
  ],
  '0.3.0': [
    // These have gained overloads, or infer their types from a queue.
    /^(aKafka\.addFlow|aSteps\.invoke): typed decorator$/,
    /^aSteps\.run: decorator$/,
    // The expanded types are too long for a declaration file.
    /^aSteps\.(run|waitForEvent): destructured$/,
    // The option takes further kinds of database clients.
    /^aKafka\.outbox 0\.pool\.query: /,
  ],
  '0.4.0': [
    // `Job` and `JobContext` may lack members that the handler of a worker always gets.
    /^(aQueue|plainQueue)\.worker 0: called with /,
    /^(aQueue\.cancel|thecheckHandler): decorator$/,
    // No entry point exports the types of Standard Schema.
    /^thejson: generic$/,
  ],
  // Their options are overloads, because an optional parameter would break their use as callbacks.
  '0.5.0': [/^(aQueue\.removeJobScheduler|thedefaultBroker): decorator$/],
}

export function isReleasedBreak(release: string, wrapper: string): boolean {
  const first = Object.keys(breaks).indexOf(release)
  const patterns = first === -1 ? [] : Object.values(breaks).slice(first).flat()
  return patterns.some(pattern => pattern.test(wrapper))
}
