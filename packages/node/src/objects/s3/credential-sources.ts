// Chooses where the keys for S3 come from. Every source is named by an option or by a variable, so
// no default file is read and no default address is probed.

import { ConfigError } from '@klamm/base/env'
import type { BackupOptions } from '../../config/backup-option.ts'
import { CredentialCache, isKey } from './credential-cache.ts'
import { keysFromCommand, keysFromFile } from './local-credentials.ts'
import { containerUrl, keysFromContainer, keysFromSts, type Sts } from './role-credentials.ts'
import type { Variables } from './variables.ts'

/** Does no I/O. `sts` is called only for a web identity. Throws ConfigError. */
export function credentialsFor(
  options: BackupOptions,
  variables: Variables,
  sts: () => Sts,
): CredentialCache {
  const { credentials, credentialsCommand, credentialsFile } = options
  if ([credentials, credentialsCommand, credentialsFile].filter(Boolean).length > 1) {
    throw new ConfigError(
      'backup may have only one of credentials, credentialsCommand and credentialsFile',
    )
  }
  const fromFile = (path: string | undefined, name: string): CredentialCache | undefined =>
    path === undefined
      ? undefined
      : new CredentialCache(() => keysFromFile(path, variables.get('AWS_PROFILE')), name)
  const fromCommand = (command: string | undefined): CredentialCache | undefined =>
    command === undefined
      ? undefined
      : new CredentialCache(() => keysFromCommand(command), 'backup.credentialsCommand')
  const found =
    (credentials && new CredentialCache(credentials)) ??
    fromCommand(credentialsCommand) ??
    fromFile(credentialsFile, 'backup.credentialsFile') ??
    // So that `klamm restore` and `klamm backup`, which take only a URL, work beside a broker.
    fromCommand(variables.get('KLAMM_BROKER_BACKUP_CREDENTIALS_COMMAND')) ??
    fromFile(variables.get('KLAMM_BROKER_BACKUP_CREDENTIALS_FILE'), 'backup.credentialsFile') ??
    fromKeyVariables(variables) ??
    fromWebIdentity(variables, sts) ??
    fromContainer(variables) ??
    fromFile(variables.get('AWS_SHARED_CREDENTIALS_FILE'), 'AWS_SHARED_CREDENTIALS_FILE')
  if (found !== undefined) return found
  throw new ConfigError(
    'a backup in S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, the role of an ECS task or ' +
      'of a pod, backup.credentialsFile, backup.credentialsCommand, or in code the function ' +
      'backup.credentials; ~/.aws and the role of an EC2 instance are not looked up',
  )
}

function fromKeyVariables(variables: Variables): CredentialCache | undefined {
  const read = (name: string): string | undefined => {
    const value = variables.get(name)
    if (value === undefined || isKey(value)) return value
    throw new ConfigError(`${name} must be one line of ASCII characters`)
  }
  const [accessKeyId, secretAccessKey] = [read('AWS_ACCESS_KEY_ID'), read('AWS_SECRET_ACCESS_KEY')]
  if (accessKeyId === undefined || secretAccessKey === undefined) return undefined
  const keys = { accessKeyId, secretAccessKey, sessionToken: read('AWS_SESSION_TOKEN') }
  return new CredentialCache(() => keys)
}

/** IRSA on EKS, and Fly.io's OIDC tokens. */
function fromWebIdentity(variables: Variables, sts: () => Sts): CredentialCache | undefined {
  const tokenFile = variables.get('AWS_WEB_IDENTITY_TOKEN_FILE')
  if (tokenFile === undefined) return undefined
  const roleArn = variables.get('AWS_ROLE_ARN')
  if (roleArn === undefined) throw new ConfigError('AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN')
  const sessionName = variables.get('AWS_ROLE_SESSION_NAME') ?? 'klamm-backup'
  const identity = { ...sts(), tokenFile, roleArn, sessionName }
  return new CredentialCache(() => keysFromSts(identity), 'AssumeRoleWithWebIdentity')
}

/** The role of an ECS task, and EKS Pod Identity. */
function fromContainer(variables: Variables): CredentialCache | undefined {
  const url = containerUrl(variables)
  return url && new CredentialCache(() => keysFromContainer(url, variables), "the container's role")
}
