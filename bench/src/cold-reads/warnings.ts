// The warnings and errors in Klamm's log. Kafka runs without a logger.

export interface Warning {
  readonly message: string
  /** The brokers that this line reports as fenced or demoted. */
  readonly fenced: readonly number[]
  readonly demoted: readonly number[]
}

/** Klamm's brokers must run with the level `warn`. */
export function warningsIn(log: string): Warning[] {
  // The last line is empty or incomplete.
  const lines = log.split('\n').slice(0, -1)
  return lines.filter(line => line.startsWith('{')).map(line => warningOf(JSON.parse(line)))
}

interface Line {
  readonly message: string
  readonly brokerId: number
  readonly fenced?: readonly number[]
  readonly reason?: string
}

function warningOf({ message, brokerId, fenced = [], reason = '' }: Line): Warning {
  const demoted = /^broker (\d+) .*is demoted/.exec(reason)?.[1]
  return {
    message,
    fenced: message.startsWith('fenced a broker') ? [brokerId] : fenced,
    demoted: demoted === undefined ? [] : [Number(demoted)],
  }
}

/** A list item for each of the most frequent messages. */
export function warningLines(title: string, warnings: readonly Warning[]): string[] {
  return [...Map.groupBy(warnings, ({ message }) => message)]
    .sort(([, a], [, b]) => b.length - a.length)
    .slice(0, 8)
    .map(([message, { length }]) => `- ${title}: ${length} × ${message}`)
}
