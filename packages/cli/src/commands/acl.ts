// klamm acl: lists, creates and deletes ACLs.

import { type Acl, type AclDescription, type AclFilter, aclOperations } from '@klamm/client'
import { Command, InvalidArgumentError } from 'commander'
import { withAdmin } from '../options.ts'
import { counted, printRows, printStatus } from '../output.ts'
import { AdminCommand } from './admin-command.ts'

interface ResourceOptions {
  readonly topic?: string
  readonly group?: string
  readonly transactionalId?: string
  readonly cluster?: boolean
}

interface FilterOptions extends ResourceOptions {
  readonly user?: string
}

interface CreateOptions extends ResourceOptions {
  readonly user: string
  readonly host?: string
  readonly allow?: readonly Acl['operation'][]
  readonly deny?: readonly Acl['operation'][]
}

type Resource = Pick<AclDescription, 'resourceType' | 'resourceName' | 'patternType'>

export function aclCommand(): Command {
  return new Command('acl')
    .description('list, create and delete access control lists (ACLs)')
    .addCommand(list())
    .addCommand(create())
    .addCommand(remove())
}

function addResourceOptions<C extends Command>(command: C): C {
  return command
    .option('--topic <name>', "a topic name, a prefix such as 'orders-*', or '*' for all topics")
    .option('--group <id>', 'a consumer group id; accepts the same wildcards as --topic')
    .option('--transactional-id <id>', 'a transactional id; accepts the same wildcards as --topic')
    .option('--cluster', 'the cluster resource')
}

function resourcesOf(options: ResourceOptions): Resource[] {
  const { topic, group, transactionalId, cluster } = options
  const named = { topic, group, transactionalId, cluster: cluster ? 'kafka-cluster' : undefined }
  return Object.entries(named).flatMap(([type, name]): Resource[] => {
    if (name === undefined) return []
    const resourceType = type as keyof typeof named
    const isPrefix = name.length > 1 && name.endsWith('*')
    return isPrefix
      ? [{ resourceType, resourceName: name.slice(0, -1), patternType: 'prefixed' }]
      : [{ resourceType, resourceName: name, patternType: 'literal' }]
  })
}

/** Turns `alice` into `User:alice`. An explicit principal type is kept. */
export function principalOf(user: string): string {
  return user.includes(':') ? user : `User:${user}`
}

/** Collects the operations of a repeatable, comma-separated option. */
function parseOperations(text: string, before: Acl['operation'][] = []): Acl['operation'][] {
  const parsed = text.split(',').map(word => {
    const found = aclOperations.find(operation => operation.toLowerCase() === word.toLowerCase())
    if (found === undefined) {
      throw new InvalidArgumentError(`must be one of ${aclOperations.join(', ')}, got '${word}'`)
    }
    return found
  })
  return [...before, ...parsed]
}

/** The operations that Kafka checks on these resource types; other ACLs would have no effect. */
const operationsOn: Readonly<Record<string, readonly Acl['operation'][]>> = {
  group: ['read', 'delete', 'describe', 'describeConfigs', 'alterConfigs'],
  transactionalId: ['write', 'describe', 'twoPhaseCommit'],
}

/**
 * Returns one ACL for each pair of an operation and a resource that the operation applies to.
 * Throws if an operation applies to none of the resources.
 */
export function aclsOf(options: CreateOptions): Acl[] {
  const { user, host, allow = [], deny = [] } = options
  const resources = resourcesOf(options)
  const permissions = [
    ...allow.map(operation => ({ operation, permission: 'allow' as const })),
    ...deny.map(operation => ({ operation, permission: 'deny' as const })),
  ]
  if (resources.length === 0 || permissions.length === 0) {
    throw new InvalidArgumentError(
      '--allow or --deny must be given, together with at least one of --topic, --group, ' +
        '--transactional-id or --cluster',
    )
  }
  return permissions.flatMap(each => {
    const { operation } = each
    const fitting = resources.filter(({ resourceType }) => {
      return operation === 'all' || (operationsOn[resourceType]?.includes(operation) ?? true)
    })
    const [first] = resources
    if (fitting.length === 0) {
      throw new InvalidArgumentError(
        `operation ${operation} does not apply to a ${first?.resourceType} resource`,
      )
    }
    return fitting.map(resource => ({ ...resource, ...each, principal: principalOf(user), host }))
  })
}

function create(): Command {
  return addResourceOptions(new Command('create'))
    .description('create ACLs that allow or deny operations for a user')
    .requiredOption('--user <name>', "the user or principal; '*' for all users")
    .option('--allow <operations>', 'operations to allow, such as read,write', parseOperations)
    .option(
      '--deny <operations>',
      'operations to deny; takes precedence over allow',
      parseOperations,
    )
    .option('--host <address>', 'limit the ACLs to a client IP or CIDR block, such as 10.0.0.0/8')
    .action((options: CreateOptions, command: Command) => {
      const acls = aclsOf(options)
      return withAdmin(command, async admin => {
        await admin.createAcls(acls)
        printStatus(`${counted(acls.length, 'ACL')} created`)
      })
    })
}

/** One filter per resource, or a single filter for all resources when none is given. */
function filtersOf(options: FilterOptions): AclFilter[] {
  const { user } = options
  const whose = user === undefined ? {} : { principal: principalOf(user) }
  const resources = resourcesOf(options)
  return resources.length === 0 ? [whose] : resources.map(each => ({ ...each, ...whose }))
}

function list(): Command {
  return addResourceOptions(new AdminCommand('ls'))
    .description('list ACLs, optionally filtered by user or resource')
    .option('--user <name>', 'list only the ACLs of this user or principal')
    .connected(async ({ admin, globals }, options: FilterOptions) => {
      const found = await Promise.all(
        filtersOf(options).map(filter => {
          const isLiteral = filter.patternType === 'literal' && filter.resourceName !== '*'
          return admin.describeAcls(isLiteral ? { ...filter, patternType: 'covering' } : filter)
        }),
      )
      printRows(globals, found.flat(), [
        { title: 'USER', cell: ({ principal }) => principal.replace(/^User:/, '') },
        { title: 'ALLOWED', cell: ({ permission }) => (permission === 'allow' ? 'yes' : 'no') },
        { title: 'OPERATION', cell: ({ operation }) => operation },
        { title: 'RESOURCE', cell: ({ resourceType }) => resourceType },
        { title: 'NAME', cell: nameOf },
        { title: 'HOST', cell: ({ host }) => host },
      ])
    })
}

function nameOf({ resourceName, patternType }: AclDescription): string {
  return patternType === 'prefixed' ? `${resourceName}*` : resourceName
}

function remove(): Command {
  return addResourceOptions(new Command('delete'))
    .description('delete the ACLs that match a user, a resource, or both')
    .option('--user <name>', 'delete only the ACLs of this user or principal')
    .action((options: FilterOptions, command: Command) => {
      if (options.user === undefined && resourcesOf(options).length === 0) {
        throw new InvalidArgumentError(
          '--user, --topic, --group, --transactional-id or --cluster must be given',
        )
      }
      return withAdmin(command, async admin => {
        const deleted = await admin.deleteAcls(filtersOf(options))
        printStatus(`${counted(deleted.flat().length, 'ACL')} deleted`)
      })
    })
}
