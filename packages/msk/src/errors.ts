// The errors of the MSK API. The AWS SDKs choose the exception class by the error's name, and retry
// only HTTP status 429 and 5xx.

const statuses = {
  BadRequestException: 400,
  UnauthorizedException: 401,
  ForbiddenException: 403,
  NotFoundException: 404,
  ConflictException: 409,
  TopicExistsException: 409,
  InternalServerErrorException: 500,
  ServiceUnavailableException: 503,
  // The following errors belong to Application Auto Scaling.
  ValidationException: 400,
  InvalidNextTokenException: 400,
  ObjectNotFoundException: 400,
  LimitExceededException: 400,
  ResourceNotFoundException: 404,
} as const

export class ApiError extends Error {
  readonly type: keyof typeof statuses
  /** The name of the request field that is invalid. */
  readonly invalidParameter: string | undefined

  constructor(type: ApiError['type'], message: string, invalidParameter?: string) {
    super(message)
    this.type = type
    this.invalidParameter = invalidParameter
  }

  get status(): number {
    return statuses[this.type]
  }
}

export function badRequest(message: string, invalidParameter?: string): ApiError {
  return new ApiError('BadRequestException', message, invalidParameter)
}

/** The error for a missing resource. `kind` is the resource type, such as `cluster`. */
export function notFound(kind: string, name: string, parameter: string): ApiError {
  return new ApiError('NotFoundException', `${kind} ${quoted(name)} does not exist`, parameter)
}

/** Quotes text from a request for use in an error message, and truncates it if it is long. */
export function quoted(text: string): string {
  return `'${text.length > 200 ? `${text.slice(0, 200)}...` : text}'`
}
