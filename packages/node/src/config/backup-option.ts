// The `backup` option: where a cluster is backed up, and how often.

import { ConfigError } from '@klamm/base/env'
import { z } from 'zod'
import {
  addressingStyles,
  encryptionKinds,
  parseBackupUrl,
  parseEndpoint,
  parseKmsKeyId,
  parseProxy,
  parseRegion,
} from './backup-url.ts'

/** Keys for S3, in the form that the credential providers of AWS's SDK return. */
export interface BackupCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
  /** The function is called again shortly before this time, and at least every five minutes. */
  readonly expiration?: Date | undefined
}

/** Where a cluster is backed up, and how often. */
export interface BackupOptions {
  /** `s3://bucket/prefix` or `file:///path`, the same for all brokers. */
  readonly url: string
  /** The time between restore points, in ms. Default: 10 seconds. */
  readonly intervalMs?: number | undefined
  /** How long restore points are kept, in ms. The newest is always kept. Default: 24 hours. */
  readonly retentionMs?: number | undefined
  /**
   * Restores the newest point at the start, if the data directory is empty. A single instance takes
   * over from one that is still running. With `join`, that happens only if no instance of the
   * cluster is left. `startCluster` needs `lease: false`. Default: false.
   */
  readonly restoreIfEmpty?: boolean | undefined
  /**
   * With `restoreIfEmpty`: how long an instance serves without reaching the store, and
   * so how long its successor waits after a crash, in ms. Default: 20 seconds.
   */
  readonly leaseMs?: number | undefined
  /**
   * With `false`, a single instance with `restoreIfEmpty` holds no lease. It serves without its
   * store and starts at once after a crash, but its deploys must not overlap. Default: true.
   */
  readonly lease?: boolean | undefined
  /**
   * With `restoreIfEmpty`: a `preview` does not use the backup of a service, and a `one-off`
   * process does not take over from a running instance. Default: what the platform's environment
   * variables show, otherwise `service`.
   */
  readonly runsAs?: 'service' | 'preview' | 'one-off' | undefined
  /** @internal Has no effect. */
  readonly history?: string | undefined
  /** The URL of another S3 service. Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or AWS. */
  readonly endpoint?: string | undefined
  /** Default: `AWS_REGION` or `AWS_DEFAULT_REGION`; with an endpoint, then `us-east-1`. */
  readonly region?: string | undefined
  /** Whether the bucket is in the host name or the path. Default: `virtual` on AWS, else `path`. */
  readonly addressingStyle?: 'path' | 'virtual' | undefined
  /** The header `x-amz-server-side-encryption` of uploads, for a bucket that demands it. */
  readonly serverSideEncryption?: 'AES256' | 'aws:kms' | 'aws:kms:dsse' | undefined
  /** The KMS key that encrypts uploads. It implies `serverSideEncryption: 'aws:kms'`. */
  readonly kmsKeyId?: string | undefined
  /** The URL of an HTTP proxy. Default: `HTTPS_PROXY`, unless `NO_PROXY` names the host. */
  readonly proxy?: string | undefined
  /** A shell command that prints keys as JSON, like AWS's `credential_process`. */
  readonly credentialsCommand?: string | undefined
  /** A file with keys, in AWS's shared format or as JSON. It is read again for new keys. */
  readonly credentialsFile?: string | undefined
  /** Default: the keys or the role that AWS's environment variables name. */
  readonly credentials?: (() => BackupCredentials | Promise<BackupCredentials>) | undefined
}

function textFor(parse: (text: string) => unknown): z.ZodString {
  return z.string().superRefine((text, context) => {
    try {
      parse(text)
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      context.addIssue({ code: 'custom', message: error.message })
    }
  })
}

const fields = z.strictObject(
  {
    url: textFor(parseBackupUrl).describe(
      'Where the cluster is backed up: `s3://bucket/prefix` or `file:///path`, the same for all ' +
        'brokers. `backup: URL` is short for this.',
    ),
    intervalMs: z
      .number()
      .int()
      .min(100)
      .max(86_400_000)
      .optional()
      .describe('The milliseconds between restore points. Default: 10 seconds.'),
    retentionMs: z
      .number()
      .int()
      .min(1_000)
      .optional()
      .describe('For how many milliseconds restore points are kept. Default: 24 hours.'),
    restoreIfEmpty: z
      .boolean()
      .optional()
      .describe(
        'Restores the newest point at the start, if the data directory is empty. With `join`, ' +
          'only if no instance of the cluster is left. A cluster on one host needs `lease: false`.',
      ),
    leaseMs: z
      .number()
      .int()
      .min(1_000)
      .max(3_600_000)
      .optional()
      .describe(
        'With `restoreIfEmpty`: for how many milliseconds an instance serves without ' +
          'reaching the store, and so how long its successor waits after a crash. Default: 20 seconds.',
      ),
    lease: z
      .boolean()
      .optional()
      .describe(
        'With `false`, a single instance with `restoreIfEmpty` holds no lease. It serves without ' +
          'its store and starts at once after a crash, but its deploys must not overlap.',
      ),
    runsAs: z
      .enum(['service', 'preview', 'one-off'])
      .optional()
      .describe(
        'With `restoreIfEmpty`: a `preview` does not use the backup of a service, and a `one-off` ' +
          "process does not take over from a running instance. Default: what the platform's " +
          'environment variables show, otherwise `service`.',
      ),
    endpoint: textFor(parseEndpoint)
      .optional()
      .describe(
        'The URL of another S3 service. Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or AWS.',
      ),
    region: textFor(parseRegion)
      .optional()
      .describe('The region of the bucket. Default: `AWS_REGION` or `AWS_DEFAULT_REGION`.'),
    addressingStyle: z
      .enum(addressingStyles)
      .optional()
      .describe(
        'Whether the bucket is in the host name or the path. Default: `virtual` on AWS, else `path`.',
      ),
    serverSideEncryption: z
      .enum(encryptionKinds)
      .optional()
      .describe('The encryption header of uploads, for a bucket that demands it.'),
    kmsKeyId: textFor(parseKmsKeyId).optional().describe('The KMS key that encrypts uploads.'),
    proxy: textFor(parseProxy)
      .optional()
      .describe(
        'The URL of an HTTP proxy. Default: `HTTPS_PROXY`, unless `NO_PROXY` names the host.',
      ),
    credentialsCommand: z
      .string()
      .min(1)
      .optional()
      .describe("A shell command that prints keys as JSON, like AWS's `credential_process`."),
    credentialsFile: z
      .string()
      .min(1)
      .optional()
      .describe("A file with keys, in AWS's shared format or as JSON. It is read again."),
  },
  {
    error: ({ code }) =>
      code === 'invalid_type' ? 'must be a URL, or settings that include a url' : undefined,
  },
)

/** Expands the short form, and drops `history`, which is accepted and has no effect. */
export function withBackupUrl(value: unknown): unknown {
  if (typeof value === 'string') return { url: value }
  if (!Object.hasOwn(Object(value), 'history')) return value
  const { history: _, ...rest } = value as BackupOptions
  return rest
}

/** The option in a file, which cannot hold `credentials`. */
export const backupInFile = z.preprocess(
  withBackupUrl,
  fields
    // A provisioned cluster stores its settings, and shows them in its plans.
    .refine(({ proxy }) => !proxy?.includes('@'), {
      path: ['proxy'],
      error: 'must not contain a password; set HTTPS_PROXY instead',
    })
    .meta({ type: ['object', 'string'] }),
) as z.ZodType<z.output<typeof fields>, string | z.input<typeof fields>>

const credentials = z.custom<BackupOptions['credentials']>(value => typeof value === 'function', {
  error:
    'must be a function; or set credentialsFile, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
})

/** The option in code, in both forms. */
export const backupOption = z.preprocess(
  withBackupUrl,
  fields.extend({ credentials: credentials.optional() }),
) as z.ZodType<BackupOptions, string | BackupOptions>
