// SCRAM users and ACLs.

import { aclOperations, KafkaError } from '@klamm/client'
import { ApiError } from '@klamm/cluster/http/json-api'
import { isKlammCluster } from '@klamm/inspect'
import { Hono } from 'hono'
import { z } from 'zod'
import type { Acl, AclsPage, Security, SetUserRequest, UsersPage } from '../../api/security.ts'
import type { ConsoleEnv, RequestContext } from '../context.ts'
import { ignoreKafkaError } from '../errors.ts'
import { bodyOf, queryOf } from '../input.ts'
import { pageOf } from '../paging.ts'

/** The SCRAM iteration count: the maximum that Kafka accepts. */
const iterations = 16_384

const name = z.string().min(1).max(1_000)

const setUser: z.ZodType<SetUserRequest> = z.strictObject({
  name,
  password: name,
  isNew: z.boolean(),
})

/** Every field is required, because in a delete request an omitted field would match all ACLs. */
const acl: z.ZodType<Acl> = z.strictObject({
  principal: name,
  permission: z.enum(['allow', 'deny']),
  operation: z.enum(aclOperations),
  resourceType: z.enum(['topic', 'group', 'cluster', 'transactionalId', 'delegationToken', 'user']),
  resourceName: name,
  patternType: z.enum(['literal', 'prefixed']),
  host: name,
})

export const securityRoutes = new Hono<ConsoleEnv>()
  .get('/security', async c => {
    const { admin, call } = c.var.context
    const acls = await admin.describeAcls({ resourceType: 'cluster' }, call).then(
      () => true,
      error => !isDisabled(error),
    )
    const users = acls || !(await refusesFirstUser(c.var.context).catch(ignoreKafkaError))
    return c.json({ users, acls } satisfies Security)
  })
  .get('/users', async c => {
    const { admin, call } = c.var.context
    const users = (await admin.describeScramUsers([], call)).map(({ user, credentials }) => {
      return { name: user, mechanisms: credentials.map(({ mechanism }) => mechanism) }
    })
    const page = pageOf(c, users, { search: user => user.name, sort: { name: user => user.name } })
    return c.json(page satisfies UsersPage)
  })
  .put('/users', async c => {
    const { admin, call } = c.var.context
    const { name: user, password, isNew } = await bodyOf(c, setUser)
    const exists = (await admin.describeScramUsers([], call)).some(each => each.user === user)
    if (isNew && exists) throw new ApiError('CONFLICT', `user ${user} already exists`)
    if (!isNew && !exists) throw new ApiError('NOT_FOUND', `there is no user ${user}`)
    await admin.alterScramUsers([{ user, password, iterations }], call)
    return c.json({})
  })
  .delete('/users', async c => {
    const { admin, call } = c.var.context
    const { name: user } = queryOf(c, z.object({ name }))
    await admin.alterScramUsers([{ user, password: null }], call)
    return c.json({})
  })
  .get('/acls', async c => {
    const { admin, cached } = c.var.context
    const acls = await cached('acls', 1_000, call => admin.describeAcls({}, call)).catch(error => {
      if (isDisabled(error)) return []
      throw error
    })
    const { user } = queryOf(c, z.object({ user: name.optional() }))
    const shown = acls.filter(
      ({ principal }) => user === undefined || [`User:${user}`, 'User:*'].includes(principal),
    )
    const page = pageOf(c, shown as readonly Acl[], {
      search: each => `${each.principal}\n${each.resourceName}`,
      sort: {
        principal: each => each.principal,
        resourceType: each => each.resourceType,
        resourceName: each => each.resourceName,
        operation: each => each.operation,
      },
    })
    return c.json(page satisfies AclsPage)
  })
  .post('/acls', async c => {
    const { admin, call } = c.var.context
    await admin.createAcls([await bodyOf(c, acl)], call)
    return c.json({}, 201)
  })
  .delete('/acls', async c => {
    const { admin, call } = c.var.context
    const [deleted = []] = await admin.deleteAcls([await bodyOf(c, acl)], call)
    if (deleted.length === 0) throw new ApiError('NOT_FOUND', 'the ACL does not exist')
    return c.json({})
  })

function isDisabled(error: unknown): boolean {
  return KafkaError.is(error) && error.code === 'SECURITY_DISABLED'
}

/** Klamm's first user turns on ACLs, so it is refused if they would lock everyone out. */
async function refusesFirstUser({ admin, call }: RequestContext): Promise<boolean> {
  if (!(await isKlammCluster(admin, call))) return false
  const [broker] = (await admin.describeCluster(call)).brokers
  const resources = [{ type: 'broker', name: `${broker?.brokerId}` } as const]
  const [found] = await admin.describeConfigs({ resources }, call)
  const value = (name: string) => found?.configs.get(name)?.value
  return !value('super.users') && value('allow.everyone.if.no.acl.found') === 'false'
}
