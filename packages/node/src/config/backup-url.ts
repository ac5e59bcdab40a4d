// The URL of a backup. No error repeats it, because a wrong one may contain a secret.

import { fileURLToPath } from 'node:url'
import { ConfigError } from '@klamm/base/env'

export type BackupLocation = { readonly kind: 'file'; readonly path: string } | S3Location

export interface S3Location {
  readonly kind: 's3'
  readonly bucket: string
  /** Empty, or ends with `/`. */
  readonly prefix: string
  readonly endpoint: string | undefined
  readonly region: string | undefined
  readonly addressingStyle: (typeof addressingStyles)[number] | undefined
  readonly serverSideEncryption: (typeof encryptionKinds)[number] | undefined
  readonly kmsKeyId: string | undefined
}

export const addressingStyles = ['path', 'virtual'] as const
export const encryptionKinds = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const

const parameterNames = ['endpoint', 'region', 'addressingStyle', 'serverSideEncryption', 'kmsKeyId']

const maxUrlLength = 800
const forms = 's3://bucket/prefix or file:///absolute/path'

/** Throws a ConfigError whose message continues the name of the setting. */
export function parseBackupUrl(url: string): BackupLocation {
  const text = url.trim()
  if (text.length > maxUrlLength) fail(`must have at most ${maxUrlLength} characters`)
  if (/\p{Cc}/u.test(text)) fail('must not contain line breaks or control characters')
  if (/^file:/i.test(text)) return { kind: 'file', path: pathOf(text) }
  if (/^s3:\/\//i.test(text)) return s3LocationOf(text.slice('s3://'.length))
  if (/^(?:https?|gs|r2|s3a|minio):/i.test(text)) {
    fail(`must be ${forms}; for another S3 service, add ?endpoint=https://host`)
  }
  return fail(`must be ${forms}`)
}

/** Returns the endpoint without a final slash. Throws like `parseBackupUrl`. */
export function parseEndpoint(text: string): string {
  const url = /^\s*https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined) fail('must be an HTTP URL, such as https://s3.example.com')
  if (/[@?#]/.test(text)) fail('must not contain credentials or a query')
  return url.origin + url.pathname.replace(/\/+$/, '')
}

/** Throws like `parseBackupUrl`. */
export function parseRegion(text: string): string {
  if (!/^[\w-]{1,64}$/.test(text.trim())) fail('must be a region, such as eu-west-1')
  return text.trim()
}

/** Throws like `parseBackupUrl`. */
export function parseKmsKeyId(text: string): string {
  if (!/^[\w:/.-]{1,2048}$/.test(text.trim())) fail('must be the id, alias or ARN of a KMS key')
  return text.trim()
}

/** Without a scheme it is HTTP, as in curl. Throws like `parseBackupUrl`. */
export function parseProxy(text: string): URL {
  const whole = text.includes('://') ? text.trim() : `http://${text.trim()}`
  if (/^https?:/i.test(whole) && URL.canParse(whole)) return new URL(whole)
  return fail('must be an HTTP URL, such as http://proxy.example.com:3128')
}

function oneOf<T extends string>(choices: readonly T[]): (text: string) => T {
  return text => choices.find(each => each === text) ?? fail(`must be ${choices.join(' or ')}`)
}

/** Runs a parser of this file, and puts `name` before its error. */
export function named<T>(name: string, parse: (text: string) => T, text: string): T {
  try {
    return parse(text)
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(`${name} ${error.message}`) : error
  }
}

function pathOf(text: string): string {
  // `file://backups` names a host, and `file:backups` would silently mean /backups.
  if (!/^file:(?:\/\/(?:localhost)?)?\/[^/]/i.test(text)) {
    fail('must name an absolute path after file://, such as file:///var/backups/klamm')
  }
  if (/[?#]/.test(text)) fail('must not have a query after a path; write ? as %3F and # as %23')
  if (/^file:\/+~/i.test(text)) fail('must name the home directory in full, not as ~')
  const rule = 'must name a directory; write % as %25'
  let path: string
  try {
    path = fileURLToPath(text).replace(/\/+$/, '')
  } catch {
    fail(rule)
  }
  return path === '' || path.includes('\0') ? fail(rule) : path
}

/** The prefix is taken literally, as the AWS CLI takes it. */
function s3LocationOf(text: string): S3Location {
  if (/@|^[^/?]*:/.test(text)) {
    fail(
      'must not contain credentials or a host: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, ' +
        'and add ?endpoint=https://host for another S3 service',
    )
  }
  const [, path = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(text) ?? []
  const [bucket = '', ...segments] = path.replace(/\/+$/, '').split('/')
  if (!/^[a-z0-9][\w.-]{1,254}$/i.test(bucket)) fail('must name a bucket: s3://bucket/prefix')
  if (segments.some(each => /^\.{0,2}$/.test(each)) || /\p{Cs}/u.test(path)) {
    fail('must have a prefix of valid text, without empty, . or .. segments')
  }
  const parameters = new URLSearchParams(query)
  const names = [...parameters.keys()]
  if (names.some((name, i) => !parameterNames.includes(name) || names.indexOf(name) < i)) {
    fail(`may have only the parameters ${parameterNames.join(', ')}, once each`)
  }
  const parameter = <T>(name: string, parse: (text: string) => T): T | undefined => {
    const value = parameters.get(name)
    return value === null ? undefined : named(`has a wrong ${name}: it`, parse, value)
  }
  return {
    kind: 's3',
    bucket,
    prefix: segments.map(each => `${each}/`).join(''),
    endpoint: parameter('endpoint', parseEndpoint),
    region: parameter('region', parseRegion),
    addressingStyle: parameter('addressingStyle', oneOf(addressingStyles)),
    serverSideEncryption: parameter('serverSideEncryption', oneOf(encryptionKinds)),
    kmsKeyId: parameter('kmsKeyId', parseKmsKeyId),
  }
}

function fail(problem: string): never {
  throw new ConfigError(problem)
}
