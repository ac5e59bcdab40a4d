// klamm queue grant: the ACLs that a user needs for a queue. They are all literal, because the
// prefix `mail.` would also open the queue `mail.billing`.

import type { Acl } from '@klamm/client'
import { checkQueueName, locateQueue, topicsOf } from '@klamm/client/internal'
import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { type Command, InvalidArgumentError } from 'commander'
import { counted, printRows, printStatus } from '../../output.ts'
import { principalOf } from '../acl.ts'
import { AdminCommand } from '../admin-command.ts'

type Resource = keyof ReturnType<typeof topicsOf> | 'group'
type Grant = readonly [readonly Acl['operation'][], readonly Resource[]]

const jobTopics = ['normal', 'high', 'low'] as const
const allTopics = [...jobTopics, 'later', 'control', 'events', 'dead'] as const

/** They also cover a queue on Apache Kafka. */
const roles = {
  add: [[['write'], [...jobTopics, 'later', 'control', 'events']]],
  work: [
    [['read'], [...jobTopics, 'control', 'group']],
    [['write'], ['events']],
  ],
  results: [
    [['describe'], ['normal']],
    [['read'], ['events', 'later', 'control', 'dead']],
  ],
  manage: [
    [['read', 'write'], allTopics],
    [['describe'], ['group']],
  ],
  all: [[['all'], [...allTopics, 'group']]],
} as const satisfies Record<string, readonly Grant[]>

type Role = keyof typeof roles

interface GrantOptions {
  readonly user: string
  readonly role: readonly Role[]
  readonly dryRun?: true
}

export function grantCommand(): Command {
  return new AdminCommand('grant')
    .description('create the ACLs that let a user use one queue, which need not exist yet')
    .argument('<queue>')
    .requiredOption('--user <name>', "the user or principal; '*' for all users")
    .requiredOption(
      '--role <roles>',
      'comma-separated: add, work, results (wait for them), manage (list and change jobs), or all (also create, alter and delete the queue)',
      parseRoles,
    )
    .option('--dry-run', 'list the ACLs, and create none')
    .connected(async ({ admin, globals, kafka }, name: string, options: GrantOptions) => {
      checkQueueName(name)
      if (options.user === '') throw new InvalidArgumentError('--user must not be empty')
      await using core = kafka.core()
      const acls = aclsOf((await locateQueue(core, name, {})).topics.normal, options)
      if (!options.dryRun) await admin.createAcls(acls)
      printRows(globals, acls, [
        { title: 'OPERATION', cell: ({ operation }) => operation },
        { title: 'RESOURCE', cell: ({ resourceType }) => resourceType },
        { title: 'NAME', cell: ({ resourceName }) => resourceName },
      ])
      printStatus(`${counted(acls.length, 'ACL')} ${options.dryRun ? 'would be ' : ''}created`)
      // An ordinary queue may have such a name, and its grant must not open a topic.
      const topic = parseSubscriptionQueue(name)?.topic
      if (topic === undefined) return
      const more = `Read on the topic ${topic} and on the group ${name}`
      printStatus(`if this is a subscription, the user also needs ${more}; see klamm acl`)
    })
}

function parseRoles(text: string, before: readonly Role[] = []): Role[] {
  const given = text.split(',').map(word => word.trim())
  const unknown = given.find(word => !Object.hasOwn(roles, word))
  if (unknown === undefined) return [...before, ...(given as Role[])]
  throw new InvalidArgumentError(`must be ${Object.keys(roles).join(', ')}, got '${unknown}'`)
}

function aclsOf(topic: string, { user, role }: GrantOptions): Acl[] {
  const names = { ...topicsOf(topic), group: topic }
  const acls = new Map<string, Acl>()
  for (const [operations, resources] of role.flatMap((each): readonly Grant[] => roles[each])) {
    for (const operation of operations) {
      for (const resource of resources) {
        acls.set(`${operation} ${resource}`, {
          principal: principalOf(user),
          operation,
          resourceType: resource === 'group' ? 'group' : 'topic',
          resourceName: names[resource],
          patternType: 'literal',
        })
      }
    }
  }
  return [...acls.values()]
}
