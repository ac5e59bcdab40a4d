// The error of a request to a schema registry.

/** A request to a schema registry was refused, or got no answer. */
export class SchemaRegistryError extends Error {
  override readonly name = 'SchemaRegistryError'
  /** The HTTP status; undefined if no response arrived. */
  readonly status: number | undefined
  /** The registry's `error_code`, such as 40401 for an unknown subject. */
  readonly errorCode: number | undefined
  /** True if the registry was unavailable, so that the same request may succeed later. */
  readonly retriable: boolean

  constructor(
    message: string,
    details: Partial<Pick<SchemaRegistryError, 'status' | 'errorCode' | 'retriable'>> = {},
  ) {
    super(message)
    this.status = details.status
    this.errorCode = details.errorCode
    this.retriable = details.retriable ?? false
  }
}
