// Formats log entries for a developer's terminal.

/** Turns a line of JSON into one line of text, followed by the stacks that it holds. */
export function plainEntry(line: string): string {
  if (!line.startsWith('{"level"')) return line
  const { level, time: _time, broker: _broker, message, ...fields } = JSON.parse(line)
  let text = `klamm ${level}: ${message}`.replaceAll('\n', '\n  ')
  let stacks = ''
  for (const [name, value] of Object.entries<{ stack?: unknown } | number | null>(fields)) {
    const stack = name === 'stack' ? value : typeof value === 'object' && value?.stack
    if (stack && typeof stack === 'string') stacks += `\n${stack}`.replaceAll('\n', '\n  ')
    else if (name !== 'suppressed' || value !== 0) text += ` ${name}=${JSON.stringify(value)}`
  }
  // An error may quote a job's data, which must not control the terminal.
  return (text + stacks).replaceAll(/(?![\n\t])\p{Cc}/gu, ' ')
}
