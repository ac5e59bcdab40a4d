// Reads a listener's `sasl.iam.*` configs, and rejects unsafe combinations of them.

import { ConfigError } from '@klamm/base/env'
import { isLoopback } from '@klamm/base/node'
import { type ListenerPlan, listenerValue } from '@klamm/broker/config'

/** Without a keys file, any access key is accepted. */
export interface IamSettings {
  readonly keysFile: string | undefined
  /** The only region that signatures may be for, if any. */
  readonly region: string | undefined
}

type Config = ReadonlyMap<string, string>

const keysLocation = 'sasl.iam.keys.location'
const allowAnyKey = 'sasl.iam.allow.any.key'
const allowPlaintext = 'sasl.iam.allow.plaintext'

/** Undefined if the listener does not use IAM authentication. */
export function iamSettingsOf(plan: ListenerPlan, config: Config): IamSettings | undefined {
  const mechanisms = mechanismsOf(plan, config)
  const isEnabled =
    mechanisms.includes('AWS_MSK_IAM') ||
    (mechanisms.includes('OAUTHBEARER') && hasKeys(plan, config))
  const keysFile = listenerValue(config, plan.name, keysLocation) || undefined
  const region = listenerValue(config, plan.name, 'sasl.iam.region')?.trim() || undefined
  return isEnabled ? { keysFile, region } : undefined
}

/** The listener's SASL mechanisms; none if its protocol has no SASL. */
export function mechanismsOf({ name, protocol }: ListenerPlan, config: Config): readonly string[] {
  if (!protocol.startsWith('SASL')) return []
  return (listenerValue(config, name, 'sasl.enabled.mechanisms') ?? '').split(/[,\s]+/)
}

/** Throws ConfigError. */
export function checkIamSettings(plans: readonly ListenerPlan[], config: Config): void {
  const enabled = plans.filter(plan => iamSettingsOf(plan, config) !== undefined)
  if (enabled.length === 0 && plans.some(plan => hasKeys(plan, config))) {
    throw new ConfigError(
      'IAM access keys are configured, but no listener uses them: add a SASL_SSL listener, and ' +
        'add AWS_MSK_IAM or OAUTHBEARER to sasl.enabled.mechanisms',
    )
  }
  for (const plan of enabled) {
    const problem = problemWith(plan, config, isLoopback(plan.host))
    if (problem !== undefined) throw new ConfigError(`listener ${plan.name}: ${problem}`)
  }
}

function problemWith(plan: ListenerPlan, config: Config, isLocal: boolean): string | undefined {
  if (!hasKeys(plan, config)) return `AWS_MSK_IAM needs a keys file; set ${keysLocation}`
  if (isTrue(plan, config, allowAnyKey)) {
    if (listenerValue(config, plan.name, keysLocation)) {
      return `${keysLocation} and ${allowAnyKey} must not both be set`
    }
    if (!isLocal) {
      return (
        `${allowAnyKey} lets a client act as any user, so the listener must be on a loopback ` +
        `address, got '${plan.host}'`
      )
    }
  }
  if (plan.protocol === 'SASL_SSL' || isTrue(plan, config, allowPlaintext)) return undefined
  return (
    'IAM authentication needs TLS, because an eavesdropper could reuse a signature for 15 ' +
    `minutes. Use SASL_SSL, or set ${allowPlaintext}=true`
  )
}

function hasKeys(plan: ListenerPlan, config: Config): boolean {
  return !!listenerValue(config, plan.name, keysLocation) || isTrue(plan, config, allowAnyKey)
}

function isTrue({ name }: ListenerPlan, config: Config, setting: string): boolean {
  return listenerValue(config, name, setting)?.trim().toLowerCase() === 'true'
}
