// Checks a fault rule, which may be any JSON.

import { ConfigError } from '@klamm/base/env'
import { maxMatchedClientIdLength, subjectKindsOf } from '@klamm/broker/request-subjects'
import { similarName } from '@klamm/node/config/config-names'
import { type ApiName, apiKeys, errorCodes } from '@klamm/protocol'
import { checkedOptions, checkInteger, checkPositive, checkShare, reject } from './checks.ts'
import type { AnswerFault, FaultRule, LinkFaultOptions, RequestMatchers } from './rules.ts'

/** The most requests that a log keeps. */
const maxLogLimit = 10_000

/** The longest string of Kafka's protocol. */
const maxNameLength = 32_767

const common = ['brokerId', 'forMs'] as const
const subjects = ['topic', 'partition', 'groupId', 'transactionalId'] as const
const matchers = ['api', ...subjects, 'clientId', 'skip', 'count', ...common] as const

/** The options of each kind of rule. */
export const ruleKeys = {
  answer: [...matchers, 'error', 'delayMs', 'loses', 'times', 'share'],
  hold: [...matchers, 'at'],
  cutClients: ['clientId', 'how', ...common],
  limitVersions: ['api', 'maxVersion', ...common],
  logRequests: [...matchers, 'limit'],
  isolate: common,
  slow: ['delayMs', ...common, 'peerId'],
  drop: ['share', ...common, 'peerId'],
  fillDisk: common,
  slowDisk: ['delayMs', 'readDelayMs', ...common],
  hangDisk: common,
  limitCpu: ['share', ...common],
  cutLink: [...common, 'peerId'],
} as const satisfies { [Rule in FaultRule as Rule['kind']]: readonly (keyof Rule)[] }

type Kind = FaultRule['kind']
type Key = (typeof ruleKeys)[Kind][number]

export const requiredKeys: { readonly [K in Kind]?: readonly Key[] } = {
  answer: ['api'],
  hold: ['api'],
  limitVersions: ['api', 'maxVersion'],
  isolate: ['brokerId'],
  slow: ['delayMs'],
  drop: ['share'],
  slowDisk: ['delayMs'],
  limitCpu: ['share'],
  cutLink: ['brokerId', 'peerId'],
}

type Check = (name: string, value: unknown) => void

const integerFrom =
  (min: number, max?: number): Check =>
  (name, value) =>
    checkInteger(name, value, min, max)

const textOf =
  (min: number, max: number): Check =>
  (name, value) => {
    if (typeof value === 'string' && value.length >= min && value.length <= max) return
    reject(name, `a string of ${min} to ${max} characters`, value)
  }

function oneOf(names: readonly string[], expected?: string): Check {
  return (name, value) => {
    if (typeof value === 'string' && names.includes(value)) return
    const similar = typeof value === 'string' ? similarName(value.slice(0, 100), names) : undefined
    const hint = similar === undefined ? '' : `; did you mean '${similar}'?`
    reject(name, expected ?? names.map(each => `'${each}'`).join(' or '), value, hint)
  }
}

const checks: Readonly<Record<Key, Check>> = {
  api: oneOf(Object.keys(apiKeys), "a Kafka API name such as 'Produce'"),
  topic: textOf(1, maxNameLength),
  partition: integerFrom(0),
  groupId: textOf(1, maxNameLength),
  transactionalId: textOf(1, maxNameLength),
  clientId: textOf(0, maxMatchedClientIdLength),
  skip: integerFrom(0),
  count: integerFrom(1),
  brokerId: integerFrom(0),
  peerId: integerFrom(0),
  forMs: integerFrom(1),
  error: oneOf(Object.keys(errorCodes), "a Kafka error name such as 'NOT_ENOUGH_REPLICAS'"),
  readDelayMs: integerFrom(0),
  delayMs: checkPositive,
  loses: oneOf(['request', 'answer']),
  times: checkPositive,
  share: (_name, value) => checkShare(value),
  at: oneOf(['request', 'response']),
  how: oneOf(['silent', 'reset']),
  maxVersion: integerFrom(-1, 0x7fff),
  limit: integerFrom(1, maxLogLimit),
}

const checkKind = oneOf(Object.keys(ruleKeys))

/** Returns a frozen copy without undefined fields. Throws ConfigError. */
export function checkedRule(given: unknown): FaultRule {
  if (typeof given !== 'object' || given === null) reject('a fault', 'an object', given)
  const { kind, ...options } = given as FaultRule
  checkKind('kind', kind)
  return checkedRuleOf(kind, options)
}

/** Like `checkedRule`, for the argument of the method `kind`. */
export function checkedRuleOf(kind: Kind, given: unknown): FaultRule {
  const options = checkedOptions(`faults.${kind}()`, given, ruleKeys[kind])
  if (kind === 'answer' && options.delayMs === 0) delete options.delayMs
  const keys = new Set([...(requiredKeys[kind] ?? []), ...(Object.keys(options) as Key[])])
  if (options.readDelayMs && options.delayMs === 0) keys.delete('delayMs')
  for (const key of keys) checks[key](key, options[key])
  const rule = Object.freeze({ kind, ...options }) as FaultRule
  if (rule.kind === 'answer') checkEffect(rule)
  if (rule.kind === 'slowDisk') checkInteger('delayMs', rule.delayMs, rule.readDelayMs ? 0 : 1)
  if (rule.kind === 'limitCpu' && rule.share === 1) reject('share', 'less than 1', rule.share)
  if ('peerId' in rule) checkLink(rule)
  if ('api' in rule && rule.api !== undefined) checkApi(kind, rule.api, rule)
  return rule
}

function checkEffect({ error, loses, delayMs }: AnswerFault): void {
  if (error !== undefined || loses !== undefined || delayMs !== undefined) return
  throw new ConfigError("faults.answer() needs at least one of 'error', 'delayMs' and 'loses'")
}

function checkLink({ brokerId, peerId }: LinkFaultOptions): void {
  if (brokerId === undefined) reject('brokerId', 'set together with peerId', brokerId)
  if (peerId === brokerId) reject('peerId', 'another broker than brokerId', peerId)
}

function checkApi(kind: Kind, api: ApiName, rule: RequestMatchers): void {
  // Released versions accept these APIs in `answer`.
  if (kind !== 'answer' && apiKeys[api].allowedCallers === 'peer') {
    throw new ConfigError(`faults.${kind}() affects only clients, and only brokers send ${api}`)
  }
  const carried = subjectKindsOf(api)
  const absent = subjects.find(each => rule[each] !== undefined && !carried.includes(each))
  if (absent === undefined) return
  throw new ConfigError(
    `faults.${kind}() cannot match ${api} requests by ${absent}; ` +
      `they can be matched by ${[...carried, 'clientId'].join(', ')}`,
  )
}
