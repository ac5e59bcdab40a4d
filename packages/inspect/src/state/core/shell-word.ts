// Writes names into the commands that messages suggest.

/**
 * Quotes a name for use in a shell command. Quoting is essential, because any Kafka client can
 * choose the name, and users paste the suggested commands into their shell.
 */
export function shellWord(name: string): string {
  return /^\w[\w.:@/-]*$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`
}
