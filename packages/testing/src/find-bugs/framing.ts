// Joins the chunks of a client's stream to whole messages, by the lengths that they state.

/**
 * The end of the message that begins at `at`. If that is not complete, it returns an offset after
 * the bytes up to which the message goes at least, and NaN if this is no message of the protocol.
 */
type EndOf = (bytes: Buffer, at: number) => number

/** PostgreSQL's limit, which is the highest. */
const maxMessageBytes = 1024 ** 3

export class Framer {
  readonly #endOf: EndOf
  #held: Buffer[] = []
  #missing = 0

  constructor(endOf: EndOf) {
    this.#endOf = endOf
  }

  /** Returns the messages that the chunk completes. What is malformed passes on as one. */
  push(chunk: Buffer): Buffer[] {
    this.#held.push(chunk)
    this.#missing -= chunk.length
    if (this.#missing > 0) return []
    const bytes = Buffer.concat(this.#held.splice(0))
    const messages: Buffer[] = []
    for (let at = 0; at < bytes.length;) {
      const stated = this.#endOf(bytes, at)
      const end = stated > at && stated - at <= maxMessageBytes ? stated : bytes.length
      if (end > bytes.length) {
        this.#held = [bytes.subarray(at)]
        this.#missing = end - bytes.length
        break
      }
      messages.push(bytes.subarray(at, end))
      at = end
    }
    return messages
  }
}

/** A type byte, and a length that counts itself. */
export const endOfPostgres: EndOf = (bytes, at) =>
  at + 5 > bytes.length ? at + 5 : at + 1 + bytes.readUInt32BE(at + 1)

export const endOfMongo: EndOf = (bytes, at) =>
  at + 4 > bytes.length ? at + 4 : at + bytes.readInt32LE(at)

/** An array of bulk strings: `*2\r\n$3\r\nGET\r\n$1\r\nk\r\n`. */
export const endOfRedis: EndOf = (bytes, start) => {
  let at = start
  for (let left = 1; left > 0 && at <= bytes.length; left--) {
    const head = bytes.toString('latin1', at, at + 16)
    const [line, type, count] = /^([*$])(\d{1,10})\r\n/.exec(head) ?? []
    if (line === undefined) return /^([*$]\d{0,10}\r?)?$/.test(head) ? bytes.length + 1 : Number.NaN
    if ((type === '*') !== (at === start)) return Number.NaN
    if (type === '*') left += Number(count)
    at += line.length + (type === '$' ? Number(count) + 2 : 0)
  }
  return at
}
