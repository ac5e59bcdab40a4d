// The errors of Confluent's REST API. Clients branch on `error_code`, whose first three digits are
// the HTTP status.

export const errorCodes = {
  badRequest: 400,
  unauthenticated: 40101,
  forbidden: 40301,
  unknownPath: 404,
  subjectNotFound: 40401,
  versionNotFound: 40402,
  schemaNotFound: 40403,
  subjectSoftDeleted: 40404,
  subjectNotSoftDeleted: 40405,
  versionSoftDeleted: 40406,
  versionNotSoftDeleted: 40407,
  levelNotConfigured: 40408,
  modeNotConfigured: 40409,
  wrongMethod: 405,
  incompatible: 409,
  tooLarge: 413,
  wrongMediaType: 415,
  invalidSchema: 42201,
  invalidVersion: 42202,
  invalidLevel: 42203,
  invalidMode: 42204,
  notPermitted: 42205,
  referenceExists: 42206,
  idMismatch: 42207,
  invalidSubject: 42208,
  tooManyRequests: 429,
  internal: 500,
  timedOut: 50002,
  unavailable: 50301,
} as const

export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly reason: keyof typeof errorCodes

  constructor(reason: keyof typeof errorCodes, message: string) {
    super(message)
    this.reason = reason
  }

  get response(): { readonly status: number; readonly body: string } {
    const code = errorCodes[this.reason]
    return {
      status: code < 1_000 ? code : Math.floor(code / 100),
      body: JSON.stringify({ error_code: code, message: this.message }),
    }
  }
}

export function subjectNotFound(subject: string): RegistryError {
  return new RegistryError('subjectNotFound', `Subject '${subject}' not found.`)
}

export function versionNotFound(version: number): RegistryError {
  return new RegistryError('versionNotFound', `Version ${version} not found.`)
}

export function schemaNotFound(id?: number | string): RegistryError {
  return new RegistryError('schemaNotFound', `Schema ${id === undefined ? '' : `${id} `}not found`)
}

export function invalidSchema(problem: string): RegistryError {
  return new RegistryError('invalidSchema', `Invalid schema: ${problem}`)
}
