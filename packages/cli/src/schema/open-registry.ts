// The options that name a schema registry, and the exit codes for its errors.

import { ConfigError } from '@klamm/base/env'
import type { RecordEncoder, SchemaChoice } from '@klamm/client/internal/schema-registry'
import type { SchemaRegistry } from '@klamm/client/schema-registry'
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { GlobalOptions } from '../options.ts'
import { exitWith, printStatus } from '../output.ts'

export interface RegistryOption {
  readonly schemaRegistry?: string
}

const defaultUrl = 'http://127.0.0.1:8081'

export function registryOption(purpose: string): Option {
  const form = 'http[s]://[user:password@]host:port, or several separated by commas'
  return new Option('--schema-registry <url>', `${purpose}: ${form}`).env('KLAMM_SCHEMA_REGISTRY')
}

/** For a command that uses the local registry by default. */
export function withRegistryOption(command: Command): Command {
  const option = registryOption('the schema registry').default(defaultUrl)
  return withoutCredentials(command.addOption(option))
}

/** Commander repeats a mistyped option with its value, which may be a URL with a password. */
export function withoutCredentials(command: Command): Command {
  return command.configureOutput({
    outputError: (text, write) => write(text.replace(/:\/\/.*@/g, '://***@')),
  })
}

/** Imports the client lazily. `flag` names the option in the error for an invalid URL. */
export async function openRegistry(
  url: string,
  flag: string,
  { timeout }: Pick<GlobalOptions, 'timeout'>,
  signal?: AbortSignal,
): Promise<SchemaRegistry> {
  const { SchemaRegistry } = await import('@klamm/client/schema-registry')
  try {
    return new SchemaRegistry({ url, timeoutMs: timeout * 1_000, signal })
  } catch (error) {
    throw new InvalidArgumentError(`${flag}: ${(error as Error).message}`)
  }
}

/** Prints what is wrong with the schema. */
export async function openEncoder(
  registry: SchemaRegistry,
  choice: SchemaChoice,
): Promise<RecordEncoder> {
  const { encoderOf, InvalidSchema } = await import('@klamm/client/internal/schema-registry')
  const encoder = await encoderOf(registry, choice).catch((error: unknown) => {
    if (!(error instanceof InvalidSchema)) throw error
    throw new ConfigError(`${choice.subject} cannot be used: ${error.message}`)
  })
  printWarnings(encoder.warnings())
  return encoder
}

export function printWarnings(warnings: readonly string[]): void {
  for (const warning of warnings) printStatus(`warning: ${warning}`)
}

export async function withRegistry<T>(
  command: Command,
  use: (registry: SchemaRegistry, options: GlobalOptions) => Promise<T>,
): Promise<T> {
  const { SchemaRegistryError } = await import('@klamm/client/schema-registry')
  const options = command.optsWithGlobals<GlobalOptions & RegistryOption>()
  const url = options.schemaRegistry ?? defaultUrl
  try {
    return await use(await openRegistry(url, '--schema-registry', options), options)
  } catch (error) {
    if (!(error instanceof SchemaRegistryError)) throw error
    const { message, status, errorCode } = error
    if (status === 404 && errorCode !== undefined) throw exitWith('notFound', `klamm: ${message}`)
    const isDefault = url === defaultUrl && message.includes(defaultUrl) && status === undefined
    const start = 'start one with `klamm up --schema-registry-port 8081`, or set --schema-registry'
    const login = 'put user:password@ in the URL, preferably in its environment variable'
    const advice = isDefault ? `; ${start}` : status === 401 ? `; ${login}` : ''
    throw new ConfigError(message + advice)
  }
}
