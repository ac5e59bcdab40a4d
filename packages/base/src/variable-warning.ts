// Notices what a shell would have removed from the value of an environment variable. Other tools,
// such as `docker --env-file`, pass on everything after the `=`.

/** Of a shell, Kubernetes, Windows or a template. A `$` inside a password is none. */
const placeholder =
  /\$\{\w[^}]*\}|\$\(\w+\)|(?:^|[/:,@-])\$[A-Z_][A-Z_\d]+(?:$|[/:,.-])|^%[A-Z_]{3,}%|\{\{.+\}\}/

/**
 * Returns a warning if the value has quotes, padding or a comment. The warning never contains the
 * value, which may be a secret.
 */
export function variableWarning(name: string, value: string): string | undefined {
  const text = value.trim()
  // Certificates and YAML lists have several lines, and their white space is intended.
  if (text.includes('\n')) return undefined
  const why = 'only a shell removes'
  if (/^["'`\u2018\u201c].*["'`\u2019\u201d](?:\s+#.*)?$/.test(text)) {
    return `${name}: the quotes are part of the value; ${why} them, docker --env-file does not`
  }
  if (text.startsWith('[')) return undefined
  if (/^(?:file:\/*)?~(?:$|[a-z]*[/\\])/.test(text)) {
    return `${name}: the ~ names a folder called ~; only a shell expands it, so write the full path`
  }
  if (placeholder.test(text)) {
    return `${name}: the value has a variable or placeholder that nothing has expanded; write it out`
  }
  if (/^(?:undefined|null|<no value>)(?:$|[/:])/.test(text)) {
    return `${name}: the value seems to come from a variable that was not set; set that one`
  }
  if (/\s#/.test(text)) {
    return `${name}: the # and the text after it are part of the value; ${why} a comment`
  }
  if (value.endsWith('\r')) {
    return `${name}: the value ends with a carriage return; save its file with Unix line ends`
  }
  return text === value
    ? undefined
    : `${name}: the value begins or ends with white space; remove it`
}
