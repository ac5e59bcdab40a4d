// The temporary keys of a role that the platform gives to a container: from the endpoint of ECS or
// EKS Pod Identity, or from STS in exchange for a web identity token.

import { ConfigError, ObjectStoreError } from '@klamm/base/env'
import { type HttpRequest, type HttpResponse, readTextFile } from '@klamm/base/node'
import { keysInJson, keysOf } from './local-credentials.ts'
import { Route } from './route.ts'
import type { Variables } from './variables.ts'
import { errorCodeOf, textsIn } from './xml.ts'

export interface Sts {
  readonly url: URL
  readonly route: Route
}

interface WebIdentity extends Sts {
  readonly tokenFile: string
  readonly roleArn: string
  readonly sessionName: string
}

const limits = { idleMs: 5_000, totalMs: 12_000, maxResponseBytes: 64 * 1024 }
const ecsHost = '169.254.170.2'
/** The only hosts that get the container's token without TLS, as in AWS's SDKs. */
const localHosts = /^(?:localhost|127(?:\.\d+){3}|\[::1\]|169\.254\.170\.23?|\[fd00:ec2::23\])$/

const stsAdvice: ReadonlyMap<string, string> = new Map([
  ['AccessDenied', "check AWS_ROLE_ARN and the role's trust policy"],
  ['InvalidIdentityToken', "check that IAM has an OIDC provider for the token's issuer"],
  ['ExpiredTokenException', 'the platform has not renewed AWS_WEB_IDENTITY_TOKEN_FILE'],
])

/** The endpoint that the variables name, if any. Does no I/O. Throws ConfigError. */
export function containerUrl(variables: Variables): URL | undefined {
  const relative = variables.get('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI')
  if (relative !== undefined) {
    // Anything else would continue the host name.
    if (relative.startsWith('/')) return new URL(`http://${ecsHost}${relative}`)
    throw new ConfigError('AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must start with /')
  }
  const full = variables.get('AWS_CONTAINER_CREDENTIALS_FULL_URI')
  if (full === undefined) return undefined
  const url = URL.canParse(full) ? new URL(full) : undefined
  if (url?.protocol === 'https:') return url
  if (url?.protocol === 'http:' && localHosts.test(url.hostname)) return url
  throw new ConfigError(
    'AWS_CONTAINER_CREDENTIALS_FULL_URI must be an HTTPS URL, or an HTTP URL of loopback or of ' +
      "ECS's or EKS's link-local address",
  )
}

export async function keysFromContainer(url: URL, variables: Variables): Promise<unknown> {
  const tokenFile = variables.get('AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE')
  const token = tokenFile
    ? readTextFile(tokenFile).trim()
    : variables.get('AWS_CONTAINER_AUTHORIZATION_TOKEN')
  const headers = token === undefined ? {} : { authorization: token }
  const name = `the container's credentials endpoint at ${url.host}`
  const response = await ask(name, url, new Route(), { method: 'GET', headers, body: undefined })
  if (response.status === 200) return keysInJson(response.body.toString(), 'its response')
  throw refusal(name, response, 'check the role of the task or of the service account')
}

/** The platform replaces the token in its file, so it is read for each call. */
export async function keysFromSts(identity: WebIdentity): Promise<unknown> {
  const { url, route, tokenFile, roleArn, sessionName } = identity
  const form = new URLSearchParams({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: roleArn,
    RoleSessionName: sessionName,
    WebIdentityToken: readTextFile(tokenFile).trim(),
  })
  const headers = { 'content-type': 'application/x-www-form-urlencoded' }
  const body = new TextEncoder().encode(`${form}`)
  const name = `STS at ${url.host}`
  const response = await ask(name, url, route, { method: 'POST', headers, body })
  if (response.status !== 200) throw refusal(name, response, stsAdvice.get(errorCodeOf(response)))
  const texts = textsIn(response.body.toString())
  const fields = ['AccessKeyId', 'SecretAccessKey', 'SessionToken', 'Expiration'].map(field => [
    field,
    texts.get(field)?.[0]?.trim(),
  ])
  return keysOf(Object.fromEntries(fields), 'its response')
}

async function ask(
  name: string,
  url: URL,
  route: Route,
  request: Pick<HttpRequest, 'method' | 'headers' | 'body'>,
): Promise<HttpResponse> {
  const whole = { ...request, ...limits, origin: url, path: url.pathname + url.search }
  try {
    return await route.exchange(whole, new AbortController().signal)
  } catch (error) {
    const { message, code } = Object(error)
    throw new ObjectStoreError('unavailable', `${name} is unavailable: ${message || code}`)
  }
}

function refusal(name: string, response: HttpResponse, advice: string | undefined): Error {
  const { status } = response
  const code = errorCodeOf(response)
  const problem = `HTTP ${status} ${code}`.trim()
  if (status >= 500 || status === 429 || ['Throttling', 'IDPCommunicationError'].includes(code)) {
    return new ObjectStoreError('unavailable', `${name} is unavailable: ${problem}`)
  }
  return new ObjectStoreError(
    'denied',
    `${name} gave no keys: ${problem}${advice ? `; ${advice}` : ''}`,
  )
}
