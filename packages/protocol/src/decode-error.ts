// Defines `DecodeError`, the only error that this package throws because of a peer's input. The
// code that catches a `DecodeError` closes the connection to that peer.

/**
 * Thrown for bytes that cannot be decoded. Reports the problem, the field, and the byte offset in
 * the frame.
 */
export class DecodeError extends Error {
  override readonly name = 'DecodeError'
  readonly #problem: string
  #path = ''

  /** The position of the invalid bytes in the input, if known. */
  readonly offset: number | undefined

  constructor(problem: string, offset?: number, options?: ErrorOptions) {
    super(offset === undefined ? problem : `${problem} at byte ${offset}`, options)
    this.#problem = problem
    this.offset = offset
  }

  /** The path of the field, such as `topics[3].partitions[0].records`; empty outside any field. */
  get path(): string {
    return this.#path
  }

  /**
   * Prepends the name of the enclosing field, or an array index, to the error's path. Codecs call
   * this as the error propagates, so they need not track the path while decoding.
   */
  within(segment: string): this {
    const glue = this.#path === '' || this.#path.startsWith('[') ? '' : '.'
    this.#path = `${segment}${glue}${this.#path}`
    const where = this.offset === undefined ? '' : ` at byte ${this.offset}`
    this.message = `${this.#path}: ${this.#problem}${where}`
    return this
  }
}
