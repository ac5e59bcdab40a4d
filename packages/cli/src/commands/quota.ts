// klamm quota: per-broker quotas of users, client ids and IP addresses.

import type { Admin, QuotaEntity } from '@klamm/client'
import { Command, InvalidArgumentError } from 'commander'
import { nameValues } from '../arguments.ts'
import { counted, printRows, printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

interface EntityOptions {
  readonly user?: string
  readonly clientId?: string
  readonly ip?: string
}

export function quotaCommand(): Command {
  return new Command('quota')
    .description('manage per-broker quotas of users, client ids and IP addresses')
    .addCommand(list())
    .addCommand(set())
    .addCommand(remove())
}

/** Adds the options that select the quota entity. */
function withEntityOptions<C extends Command>(command: C): C {
  return command
    .option('--user <name>', "a user; '' for the default user quota")
    .option(
      '--client-id <id>',
      "a client id, or '' for the default; with --user, only that user's clients with this id",
    )
    .option('--ip <address>', "an IP address; '' for the default")
}

function entityOf({ user, clientId, ip }: EntityOptions): QuotaEntity {
  if (user === undefined && clientId === undefined && ip === undefined) {
    throw new InvalidArgumentError('--user, --client-id or --ip must be given')
  }
  const named = (name: string | undefined) => (name === '' ? null : name)
  return { user: named(user), clientId: named(clientId), ip: named(ip) }
}

function list(): Command {
  return new AdminCommand('ls').description('list quotas').connected(async ({ admin, globals }) => {
    const rows = (await admin.describeQuotas()).flatMap(({ entity, limits }) =>
      Object.entries(limits).map(([limit, value]) => ({ ...entity, limit, value })),
    )
    const nameOf = (name: string | null | undefined) => (name === null ? '<default>' : name)
    printRows(globals, rows, [
      { title: 'USER', cell: ({ user }) => nameOf(user) },
      { title: 'CLIENT', cell: ({ clientId }) => nameOf(clientId) },
      { title: 'IP', cell: ({ ip }) => nameOf(ip) },
      { title: 'LIMIT', cell: ({ limit }) => limit },
      { title: 'VALUE', cell: ({ value }) => value },
    ])
  })
}

function set(): Command {
  return withEntityOptions(new AdminCommand('set'))
    .description('set quota limits; an empty value (name=) removes a limit')
    .argument(
      '<limits...>',
      'producer_byte_rate=1000000, consumer_byte_rate, request_percentage, …',
    )
    .connected(async ({ admin }, given: string[], options: EntityOptions) => {
      const texts = nameValues(given)
      const limits = Object.fromEntries(
        Object.entries(texts).map(([key, text]) => [key, text === '' ? undefined : Number(text)]),
      )
      await alter(admin, entityOf(options), limits)
    })
}

function remove(): Command {
  return withEntityOptions(new AdminCommand('delete'))
    .description('remove all quota limits of a user, client id or IP address')
    .connected(async ({ admin }, options: EntityOptions) => {
      const entity = entityOf(options)
      const filter = Object.entries(entity).flatMap(([type, name]) =>
        name === undefined ? [] : [[type, { name }] as const],
      )
      const [found] = await admin.describeQuotas(Object.fromEntries(filter))
      const keys = Object.keys(found?.limits ?? {})
      await alter(admin, entity, Object.fromEntries(keys.map(key => [key, undefined])))
    })
}

async function alter(
  admin: Admin,
  entity: QuotaEntity,
  limits: Readonly<Record<string, number | undefined>>,
): Promise<void> {
  await admin.alterQuotas({ quotas: [{ entity, limits }] })
  const changed = Object.keys(limits).length
  printStatus(changed === 0 ? 'no limits were set' : `${counted(changed, 'limit')} changed`)
}
